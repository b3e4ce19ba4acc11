//! Adds a line to a service's section of the cluster file.

use crate::cli::failure::Failure;

/// Returns the file with `line` inserted at the top of the section of `service`. The line is
/// validated later, when the file is parsed.
///
/// # Errors
/// The section does not exist.
pub(super) fn add(config: &str, service: &str, line: &str) -> Result<String, Failure> {
    let header = format!("[service.{service}]");
    let is_header = |line: &str| line.split('#').next().is_some_and(|it| it.trim() == header);
    let mut lines: Vec<&str> = config.lines().collect();
    let Some(place) = lines.iter().position(|line| is_header(line)) else {
        return Err(Failure::usage(format!(
            "the active cluster file has no {header} line to add the grant under; edit the file and apply it"
        )));
    };
    lines.insert(place + 1, line);
    Ok(lines.join("\n") + "\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_comes_first_in_its_section() {
        let config = "[service.a]\nwasm = \"a\"\n\n[service.b] # the other\nwasm = \"b\"\n";
        let added = add(config, "b", "timers = true").expect("the section exists");
        assert_eq!(
            added,
            "[service.a]\nwasm = \"a\"\n\n[service.b] # the other\ntimers = true\nwasm = \"b\"\n"
        );
        assert!(add(config, "c", "timers = true").is_err());
    }
}
