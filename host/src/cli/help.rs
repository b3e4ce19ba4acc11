//! The top-level `--help`, which lists the commands by task.

use super::Command;
use clap::Subcommand;

/// The tasks and their commands, in display order. Each visible command is in exactly one group.
const GROUPS: &[(&str, &[&str])] = &[
    (
        "Develop",
        &["demo", "new", "dev", "build", "check", "wit", "config-keys"],
    ),
    (
        "Run",
        &[
            "run",
            "exec",
            "call",
            "stop",
            "start",
            "stop-host",
            "start-host",
            "restart-host",
        ],
    ),
    (
        "Deploy",
        &[
            "apply",
            "swap",
            "rollback",
            "move",
            "versions",
            "revisions",
            "certs",
        ],
    ),
    ("Observe", &["status", "top", "logs", "trace"]),
    (
        "Data",
        &["sql", "store", "group", "backup", "restore", "storage"],
    ),
    ("Package", &["pack", "push", "pull", "inspect"]),
    ("Test", &["test", "chaos", "load", "vectors"]),
];

/// Returns clap's help template, with the grouped commands in place of the flat list.
///
/// Scripts, including those in `tests/released`, parse clap's layout: one `Commands:` section in
/// which every line is indented and each command is indented by exactly two spaces.
pub(super) fn template() -> String {
    let root = definitions();
    let (header, literal) = (
        root.get_styles().get_header(),
        root.get_styles().get_literal(),
    );
    let names = GROUPS.iter().flat_map(|(_, names)| *names);
    let width = names.map(|name| name.len()).max().unwrap_or_default();
    let row = |command: &clap::Command| {
        let (name, summary) = (command.get_name(), summary(command));
        format!("  {literal}{name:width$}{literal:#}  {summary}\n")
    };
    let group = |(title, names): &(&str, &[&str])| {
        let commands = names.iter().filter_map(|name| root.find_subcommand(name));
        let rows: String = commands.map(row).collect();
        format!(" {literal}{title}:{literal:#}\n{rows}\n")
    };
    let groups: String = GROUPS.iter().map(group).collect();
    format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n\
         {header}Commands:{header:#}\n{groups}\
         Run `bookshop-host help <COMMAND>` for a command's options and examples.\n\n\
         {header}Options:{header:#}\n{{options}}{{after-help}}"
    )
}

/// Returns the commands without the top-level definition, which would call [`template`] again.
fn definitions() -> clap::Command {
    Command::augment_subcommands(clap::Command::new("bookshop-host"))
}

fn summary(command: &clap::Command) -> String {
    let about = command.get_about().cloned().unwrap_or_default();
    let aliases: Vec<&str> = command.get_visible_aliases().collect();
    match aliases.as_slice() {
        [] => about.to_string(),
        [alias] => format!("{about} [alias: {alias}]"),
        _ => format!("{about} [aliases: {}]", aliases.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::Cli;
    use clap::CommandFactory;

    #[test]
    fn every_visible_command_is_in_exactly_one_group() {
        let root = Cli::command();
        let visible = root.get_subcommands().filter(|it| !it.is_hide_set());
        let mut visible: Vec<&str> = visible.map(clap::Command::get_name).collect();
        let mut grouped: Vec<&str> = GROUPS
            .iter()
            .flat_map(|(_, names)| *names)
            .copied()
            .collect();
        visible.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, visible);
    }

    #[test]
    fn scripts_find_every_command_and_alias_in_one_section() {
        let help = Cli::command().render_help().to_string();
        let (_, section) = help.split_once("\nCommands:\n").expect("a section");
        let is_inside = |line: &&str| line.is_empty() || line.starts_with(' ');
        let lines: Vec<&str> = section.lines().take_while(is_inside).collect();
        for command in definitions()
            .get_subcommands()
            .filter(|it| !it.is_hide_set())
        {
            let start = format!("  {} ", command.get_name());
            let line = lines.iter().find(|line| line.starts_with(&start));
            let about = command.get_about().expect("a summary").to_string();
            assert!(
                line.is_some_and(|line| line.contains(&about)),
                "{start}: {help}"
            );
        }
        assert!(help.contains(" [alias: traces]\n"), "{help}");
        assert!(help.contains("\nOptions:\n  -h, --help"), "{help}");
    }
}
