//! `bookshop-host new`: creates an application, or adds a service to the enclosing one, in one of
//! several languages.
//!
//! Everything is validated before anything is written. The only existing file that changes is the
//! cluster file, which gains the service's sections.

use crate::cli::adapter::Adapter;
use crate::cli::failure::Failure;
use crate::cli::output;
use application::{Application, FILE};
use bookshop_config::{Build, Config, ServiceName};
use bookshop_os::{Disk, Os, console};
use clap::{Args, ValueEnum};
use interfaces::{exported, imported, refuse_known};
use language::{Engine, Framework, Language, argument};
use service::{Plan, ServiceExports, Template};
use settings::Settings;
use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

mod application;
mod interfaces;
mod language;
mod names;
mod service;
mod settings;

#[cfg(test)]
mod tests;

const CLUSTER: &str = include_str!("../../../templates/application/cluster.toml");
const README: &str = include_str!("../../../templates/application/README.md");
const IGNORED: &str = include_str!("../../../templates/application/gitignore");
const MIGRATION: &str = include_str!("../../../templates/application/migration.sql");

/// Name of an application's first service, unless it is named after its interface.
const FIRST: &str = "hello";

/// Arguments of `new`.
#[derive(Debug, Args)]
pub(super) struct Arguments {
    /// Directory to create, which also names the new application or, inside an application, the new
    /// service
    folder: PathBuf,
    /// Language of the service; defaults to Rust
    #[arg(long, value_name = "LANGUAGE")]
    lang: Option<Language>,
    /// Create a complete application with this framework: a to-do list with a page, a JSON API, a
    /// store and a test
    #[arg(long, value_name = "NAME", ignore_case = true, conflicts_with_all = ["export", "engine"])]
    framework: Option<Framework>,
    /// JavaScript engine of an HTTP service; defaults to starlingmonkey
    #[arg(
        long,
        value_name = "NAME",
        ignore_case = true,
        conflicts_with = "export"
    )]
    engine: Option<Engine>,
    /// Create a service that handles HTTP requests (the default)
    #[arg(long, conflicts_with = "export")]
    http: bool,
    /// Create a service that exports this interface: greeter, or shop:greeter/greeter
    #[arg(long, value_name = "INTERFACE")]
    export: Option<String>,
    /// Add the service to this cluster file; defaults to that of the enclosing application
    #[arg(long, value_name = "FILE")]
    into: Option<PathBuf>,
    /// Import this interface from another service or the platform, and add the settings that it needs
    #[arg(long, value_name = "INTERFACE")]
    import: Vec<String>,
    /// Give the service a SQL database and a directory for its migrations
    #[arg(long)]
    database: bool,
}

/// Runs the command.
///
/// # Errors
/// A name is invalid, a file already exists, or a file cannot be written. The cluster file is then
/// unchanged.
pub(super) fn run(arguments: &Arguments, os: &Os) -> Result<(), Failure> {
    let disk = os.disk.as_ref();
    let folder = absolute(&arguments.folder)?;
    if disk.modified(&folder.join(FILE)).is_ok() {
        return Err(Failure::usage(format!(
            "{0} is already an application; to add a service: bookshop-host new {0}/NAME",
            arguments.folder.display()
        )));
    }
    let name = name(&folder)?;
    let application = match &arguments.into {
        Some(file) => Some(Application::read(&absolute(file)?, disk)?),
        None => Application::around(&folder, disk)?,
    };
    let template = template(arguments, disk)?;
    let made = match &application {
        Some(application) => add(application, &folder, name, template, arguments, disk)?,
        None => make(&folder, name, template, arguments, disk)?,
    };
    output::line(&made)?;
    Ok(())
}

/// Returns the template that the arguments select.
fn template(arguments: &Arguments, disk: &dyn Disk) -> Result<Template, Failure> {
    let language = language(arguments)?;
    if arguments.engine.is_some()
        && !matches!(language, Language::Javascript | Language::Typescript)
    {
        return Err(Failure::usage(
            "--engine needs --lang javascript or --lang typescript",
        ));
    }
    let kind = match (arguments.framework, arguments.engine, &arguments.export) {
        (Some(framework), _, _) => argument(&framework),
        (_, Some(Engine::Quickjs), _) => "quickjs".to_owned(),
        (_, _, Some(_)) => "export".to_owned(),
        (_, _, None) => "http".to_owned(),
    };
    let template = Template {
        language,
        kind,
        is_framework: arguments.framework.is_some(),
    };
    match template.files(disk).is_empty() {
        true => Err(Failure::usage(format!(
            "there is no {} template in {}; remove --lang",
            template.kind,
            language.title()
        ))),
        false => Ok(template),
    }
}

/// Returns the language from the arguments, or else from an interactive prompt, or else Rust.
fn language(arguments: &Arguments) -> Result<Language, Failure> {
    let given = arguments
        .lang
        .or(arguments.framework.map(Framework::language));
    if given.is_some() || arguments.http || arguments.export.is_some() || !console::is_answered() {
        return Ok(given.unwrap_or(Language::Rust));
    }
    let known: Vec<String> = Language::value_variants().iter().map(argument).collect();
    loop {
        let answer = console::ask(&format!("Which language? {} [rust]", known.join(", ")));
        let answer = answer.map_err(|error| Failure::operation(&error))?;
        match answer.trim() {
            "" => return Ok(Language::Rust),
            text => match Language::from_str(text, true) {
                Ok(language) => return Ok(language),
                Err(_) => console::line(&format!("unknown language {text}")),
            },
        }
    }
}

/// Creates an application with one service.
fn make(
    root: &Path,
    name: ServiceName,
    template: Template,
    arguments: &Arguments,
    disk: &dyn Disk,
) -> Result<String, Failure> {
    let language = template.language;
    let offers = match arguments.export {
        None => ServiceExports::Http("/".to_owned()),
        Some(_) => {
            let interface = exported(arguments, name.as_str(), FIRST, language)?;
            refuse_known(&interface, None, disk)?;
            ServiceExports::Functions(interface)
        }
    };
    let service = match &offers {
        ServiceExports::Http(_) => FIRST.to_owned(),
        ServiceExports::Functions(interface) => interface.name.clone(),
    };
    let plan = Plan {
        name: service
            .parse()
            .map_err(|error| Failure::usage(format!("{error}")))?,
        template,
        offers,
        imports: imported(arguments, None, disk)?,
    };
    let settings = plan.settings(&[], "migrations");
    let cluster = CLUSTER.replace("{{name}}", name.as_str());
    let cluster = format!(
        "{cluster}\n{}",
        plan.section(&format!("../{service}"), &settings)
    );
    let config = Config::parse(Path::new(FILE), &cluster)?;
    let host = config.hosts.first().expect("the template has a host");
    let example = plan.example(host.http);
    let readme = README
        .replace("{{name}}", name.as_str())
        .replace("{{try}}", &format!("{example:<39} # from another terminal"))
        .replace("{{lang}}", &argument(&language))
        .replace("{{test}}", plan.recipe().test)
        .replace("{{service}}", &service);
    let mut around = BTreeMap::from([
        (root.join(FILE), cluster),
        (root.join("README.md"), readme),
        (root.join(".gitignore"), IGNORED.to_owned()),
    ]);
    around.extend(first_migration(root, &settings));
    write_service(plan, &config, &root.join(&service), around, disk)?;
    let folder = arguments.folder.display();
    let go = match arguments.folder == Path::new(".") {
        true => String::new(),
        false => format!("  cd {folder}\n"),
    };
    Ok(format!(
        "created {name} with the service {service} in {}\n{go}  bookshop-host dev\n  {example}    # from another terminal{}",
        language.title(),
        notes(&settings)
    ))
}

/// Adds a service to an application.
fn add(
    application: &Application,
    folder: &Path,
    name: ServiceName,
    template: Template,
    arguments: &Arguments,
    disk: &dyn Disk,
) -> Result<String, Failure> {
    let (config, language) = (&application.config, template.language);
    let file = config.path.display();
    if config.service(name.as_str()).is_some() {
        return Err(Failure::usage(format!(
            "{file} already has a service {name}; choose another name"
        )));
    }
    let offers = match arguments.export {
        None => ServiceExports::Http(application.free_path(name.as_str())),
        Some(_) => {
            let cluster = config.cluster.name.as_str();
            let interface = exported(arguments, cluster, name.as_str(), language)?;
            refuse_known(&interface, Some(application), disk)?;
            ServiceExports::Functions(interface)
        }
    };
    let plan = Plan {
        name,
        template,
        offers,
        imports: imported(arguments, Some(application), disk)?,
    };
    let inside = folder.strip_prefix(&application.root).map_err(|_| {
        let root = application.root.display();
        Failure::usage(format!(
            "the service's directory must be inside the application's directory {root}"
        ))
    })?;
    let hosts: Vec<String> = config.hosts.iter().map(|it| it.name.to_string()).collect();
    let settings = plan.settings(&hosts, &format!("migrations/{}", plan.name));
    let section = plan.section(&format!("../{}", inside.display()), &settings);
    let (text, extended) = application.with(&section)?;
    let example = config.hosts.first().map(|host| plan.example(host.http));
    let around = first_migration(&application.root, &settings)
        .into_iter()
        .collect();
    write_service(plan, &extended, folder, around, disk)?;
    let written = disk.write_atomic(&config.path, text.as_bytes());
    written.map_err(|error| Failure::failed(format!("cannot write {file}: {error}")))?;
    Ok(format!(
        "created {} in {}, and added it to {file}\n  {}    # once `bookshop-host dev` or `run` has built it{}",
        arguments.folder.display(),
        language.title(),
        example.unwrap_or_default(),
        notes(&settings)
    ))
}

/// Returns the path and text of the first migration, if the service has a database.
fn first_migration(root: &Path, settings: &Settings) -> Option<(PathBuf, String)> {
    let path = root.join(settings.migration.as_ref()?);
    Some((path, MIGRATION.to_owned()))
}

fn notes(settings: &Settings) -> String {
    let line = |note| format!("\nnote: {note}");
    settings.notes.iter().map(line).collect()
}

/// Writes the service into `folder`, along with `files`. `config` already has its section.
fn write_service(
    plan: Plan,
    config: &Config,
    folder: &Path,
    mut files: BTreeMap<PathBuf, String>,
    disk: &dyn Disk,
) -> Result<(), Failure> {
    let service = config.service(plan.name.as_str());
    let service = service.expect("the file has the service's section");
    let own = plan.files(disk).map_err(Failure::failed)?;
    files.extend(
        own.into_iter()
            .map(|(path, text)| (folder.join(path), text)),
    );
    write(&files, disk)?;
    let Some(Build::Command(build)) = &service.build else {
        return Ok(());
    };
    // Editors and unit tests need the library before the first build.
    let adapter = |language| Adapter::new(service, language, folder, disk)?.write(disk);
    build
        .language
        .map_or(Ok(()), adapter)
        .map_err(Failure::failed)
}

/// Writes the files, or fails first if any of them exists.
fn write(files: &BTreeMap<PathBuf, String>, disk: &dyn Disk) -> Result<(), Failure> {
    if let Some(there) = files.keys().find(|path| disk.modified(path).is_ok()) {
        return Err(Failure::usage(format!(
            "{} already exists; choose another directory",
            there.display()
        )));
    }
    for (path, text) in files {
        let written = disk.write_atomic(path, text.as_bytes());
        written.map_err(|error| {
            Failure::failed(format!("cannot write {}: {error}", path.display()))
        })?;
    }
    Ok(())
}

/// Returns an absolute, lexically normalized path.
fn absolute(folder: &Path) -> Result<PathBuf, Failure> {
    let path = std::path::absolute(folder).map_err(|error| Failure::operation(&error))?;
    Ok(path.components().fold(PathBuf::new(), |mut path, part| {
        match part {
            Component::ParentDir => drop(path.pop()),
            part => path.push(part),
        }
        path
    }))
}

/// Derives the application or service name from a directory name.
fn name(folder: &Path) -> Result<ServiceName, Failure> {
    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    name.parse().map_err(|error| {
        Failure::usage(format!(
            "the directory name is used as the application or service name, but {error}"
        ))
    })
}
