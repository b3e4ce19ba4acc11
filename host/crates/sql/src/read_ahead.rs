//! Reads runs of pages with one scan of the state, which costs less than a lookup for each.

use crate::file::Snapshot;
use crate::types::Error;
use bytes::Bytes;

/// A join follows several tables and indexes at once.
const RUNS_MAX: usize = 4;
const RUN_PAGES_MAX: usize = 64;
/// A read this close after a run continues it, because the pages of a table and its indexes
/// alternate.
const GAP_PAGES_MAX: usize = 8;

/// Consecutive pages.
struct Run {
    first: u32,
    pages: Vec<Option<Bytes>>,
}

/// The runs that a connection has read from one snapshot, with the most recent last.
#[derive(Default)]
pub(crate) struct ReadAhead(Vec<Run>);

impl ReadAhead {
    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    /// Returns a page. A run doubles each time that it is continued, so a lookup reads one page.
    pub(crate) fn page(
        &mut self,
        snapshot: &Snapshot,
        number: u32,
    ) -> Result<Option<Bytes>, Error> {
        let offset = |run: &Run| number.checked_sub(run.first).map(|it| it as usize);
        if let Some(page) = self.0.iter().find_map(|run| run.pages.get(offset(run)?)) {
            return Ok(page.clone());
        }
        let is_continued =
            |run: &Run| offset(run).is_some_and(|it| it < run.pages.len() + GAP_PAGES_MAX);
        let pages = match self.0.iter().position(is_continued) {
            Some(at) => {
                snapshot.pages(number, RUN_PAGES_MAX.min(2 * self.0.remove(at).pages.len()))?
            }
            None => vec![snapshot.page(number)?],
        };
        if self.0.len() == RUNS_MAX {
            self.0.remove(0);
        }
        let page = pages[0].clone();
        self.0.push(Run {
            first: number,
            pages,
        });
        Ok(page)
    }
}
