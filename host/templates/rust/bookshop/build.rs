//! Generates the bindings for `wit/`, and the module `services` with the imports of other services.
//!
//! Outside WebAssembly, each function in `services` calls a handler that the test supplies.

use std::env;
use std::error::Error;
use std::fs;
use std::path::Path;
use syn::{FnArg, Ident, Item, ItemFn, Visibility, parse_quote};
use wit_bindgen_core::{Files, WorldGenerator, wit_parser::Resolve};

/// The platform's interfaces that have their own module in the library.
const WRAPPED: [&str; 4] = ["passwords", "postgres", "sql", "telemetry"];

fn main() -> Result<(), Box<dyn Error>> {
    let out = env::var("OUT_DIR")?;
    let out = Path::new(&out);
    println!("cargo::rerun-if-changed=wit");
    // In a shared target directory, cargo takes the copies of this crate in all services for one.
    if !out.starts_with(env::current_dir()?.with_file_name("")) {
        println!("cargo::rerun-if-env-changed=PWD");
    }

    let is_native = env::var("CARGO_CFG_TARGET_FAMILY")? != "wasm";
    let mut bindings = generate()?;
    let mut imported = Vec::new();
    for (namespace, packages) in modules(&mut bindings.items) {
        for (package, interfaces) in modules(packages) {
            for (interface, items) in modules(interfaces) {
                let is_platform = namespace == "bookshop" && package == "platform";
                if namespace == "wasi" || is_platform && WRAPPED.iter().any(|it| interface == it) {
                    continue;
                }
                if is_native {
                    let setters: Vec<Item> = items.iter_mut().flat_map(fake).collect();
                    items.extend(setters);
                }
                imported.push([namespace.clone(), package.clone(), interface]);
            }
        }
    }
    fs::write(out.join("bindings.rs"), prettyplease::unparse(&bindings))?;
    fs::write(out.join("services.rs"), services(&imported))?;
    Ok(())
}

fn generate() -> Result<syn::File, Box<dyn Error>> {
    let mut resolve = Resolve::default();
    let (package, _) = resolve.push_dir("wit")?;
    let world = resolve.select_world(&[package], Some("service"))?;
    // `serve!` exports the HTTP handler.
    resolve.worlds[world].exports.clear();
    let options = wit_bindgen_rust::Opts {
        generate_all: true,
        generate_unused_types: true,
        ..Default::default()
    };
    let mut files = Files::default();
    options.build().generate(&mut resolve, world, &mut files)?;
    let (_, source) = files.iter().next().ok_or("wit-bindgen wrote no file")?;
    Ok(syn::parse_file(str::from_utf8(source)?)?)
}

/// Returns the name and the items of each public module.
fn modules(items: &mut [Item]) -> impl Iterator<Item = (Ident, &mut Vec<Item>)> {
    items.iter_mut().filter_map(|item| match item {
        Item::Mod(module) if matches!(module.vis, Visibility::Public(_)) => {
            Some((module.ident.clone(), &mut module.content.as_mut()?.1))
        }
        _ => None,
    })
}

/// Makes an imported function call a handler. Returns the items that let a test set that handler.
fn fake(item: &mut Item) -> Vec<Item> {
    let Item::Fn(ItemFn {
        vis: Visibility::Public(_),
        sig,
        block,
        ..
    }) = item
    else {
        return Vec::new();
    };
    let (name, output) = (&sig.ident, &sig.output);
    if name.to_string().starts_with('_') {
        return Vec::new();
    }
    let (names, types): (Vec<_>, Vec<_>) = (sig.inputs.iter())
        .filter_map(|input| match input {
            FnArg::Typed(input) => Some((&input.pat, &input.ty)),
            FnArg::Receiver(_) => None,
        })
        .unzip();
    let setter = Ident::new(&format!("fake_{name}"), name.span());
    let slot = Ident::new(&format!("FAKE_{name}").to_uppercase(), name.span());
    let missing = format!("`{name}` has no fake; call `{setter}` in the test first");
    **block = parse_quote!({ (#slot.with_borrow(Clone::clone).expect(#missing))(#(#names),*) });
    vec![
        parse_quote! {
            ::std::thread_local! {
                static #slot: ::std::cell::RefCell<Option<::std::rc::Rc<dyn Fn(#(#types),*) #output>>> =
                    ::std::cell::RefCell::new(None);
            }
        },
        parse_quote! {
            /// Answers the calls that the current test makes to the function of this name.
            pub fn #setter(handler: impl Fn(#(#types),*) #output + 'static) {
                #slot.set(Some(::std::rc::Rc::new(handler)));
            }
        },
    ]
}

/// Re-exports each interface under its own name, or under its full name if two have the same.
fn services(imported: &[[Ident; 3]]) -> String {
    let line = |[namespace, package, interface]: &[Ident; 3]| {
        let name = match imported.iter().filter(|it| it[2] == *interface).count() {
            1 => interface.to_string(),
            _ => format!("{namespace}_{package}_{interface}"),
        };
        format!("pub use crate::bindings::{namespace}::{package}::{interface} as {name};\n")
    };
    imported.iter().map(line).collect()
}
