//! Whether faults may be injected while the cluster runs: `[chaos]`.

use super::section::Section;

/// Fault injection settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Chaos {
    /// Whether `bookshop-host chaos` may inject faults. Off by default.
    pub enabled: bool,
}

impl Chaos {
    pub(super) fn read(section: Section<'_>) -> Self {
        let enabled = section.boolean("enabled");
        section.finish();
        Self { enabled }
    }
}
