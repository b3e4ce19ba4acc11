use super::*;
use crate::engine;
use wasmtime::Store;
use wasmtime::component::Linker;

/// Has the shape that a linker of shared libraries produces. `run` calls a function of the library
/// through the table, which counts its calls, and passes a string to the host through the shim.
const LINKED: &str = r#"(component
    (import "double" (func $double (param "n" u32) (result u32)))
    (import "sum" (func $sum (param "text" string) (result u32)))
    (core module $shim
        (table (export "table") 1 1 funcref)
        (func (export "sum") (param i32 i32) (result i32)
            (call_indirect (param i32 i32) (result i32) (local.get 0) (local.get 1) (i32.const 0))))
    (core module $main
        (memory (export "memory") 1)
        (table (export "table") 8 funcref)
        (global (export "memory_base") i32 (i32.const 64))
        (global (export "table_base") i32 (i32.const 3))
        (global (export "address") (mut i32) (i32.const 64))
        (global (export "calls") (mut i32) (i32.const 0))
        (data (i32.const 64) "\01\01\01\01")
        (data "unused"))
    (core module $library
        (@custom "dylink.0" (before first) "")
        (import "env" "memory" (memory 1))
        (import "env" "table" (table 1 funcref))
        (import "env" "memory_base" (global $memory_base i32))
        (import "env" "table_base" (global $table_base i32))
        (import "env" "address" (global $address (mut i32)))
        (import "env" "calls" (global $calls (mut i32)))
        (import "shim" "sum" (func $sum (param i32 i32) (result i32)))
        (import "host" "double" (func $double (param i32) (result i32)))
        (global $wide i64 (i64.const 1000))
        (global $last i32 (i32.add (global.get $memory_base) (i32.const 3)))
        (data (global.get $memory_base) "\02")
        (data $passive "\07")
        (elem (global.get $table_base) func $count)
        (elem $later func $thousand)
        (func $count (result i32)
            (global.set $calls (i32.add (global.get $calls) (i32.const 1)))
            (call $double (global.get $calls)))
        (func $thousand (result i32) (i32.wrap_i64 (global.get $wide)))
        (func (export "relocate") (global.set $address (i32.const 0)))
        (func (export "run") (result i32)
            (memory.init $passive (global.get $last) (i32.const 0) (i32.const 1))
            (table.init $later (i32.const 4) (i32.const 0) (i32.const 1))
            (call $sum (global.get $address) (i32.const 4))
            (i32.add (call_indirect (result i32) (global.get $table_base)))
            (i32.add (call_indirect (result i32) (i32.const 4)))
            (i32.add (call_indirect (result i32) (i32.const 5)))))
    (core module $fixup
        (import "" "sum" (func $sum (param i32 i32) (result i32)))
        (import "" "table" (table 1 1 funcref))
        (elem (i32.const 0) func $sum))
    (core module $last
        (import "env" "table" (table 1 funcref))
        (import "library" "relocate" (func $relocate))
        (func $init (call $relocate))
        (func $hundred (result i32) (i32.const 100))
        (elem (i32.const 5) func $hundred)
        ;; in last
    )
    (core instance $shim (instantiate $shim))
    (core instance $main (instantiate $main))
    (alias core export $main "memory" (core memory $memory))
    (core func $double (canon lower (func $double)))
    (core instance $library (instantiate $library
        (with "env" (instance $main))
        (with "shim" (instance $shim))
        (with "host" (instance (export "double" (func $double))))))
    (core func $sum (canon lower (func $sum) (memory $memory)))
    (core instance $fixup (instantiate $fixup
        (with "" (instance (export "sum" (func $sum)) (export "table" (table $shim "table"))))))
    (core instance (instantiate $last
        (with "env" (instance $main))
        (with "shim" (instance $shim))
        (with "library" (instance $library))))
    (func (export "run") (result u32) (canon lift (core func $library "run")))
    ;; in component
)"#;

fn linked_with(old: &str, new: &str) -> Vec<u8> {
    assert!(LINKED.contains(old), "{old}");
    wat::parse_str(LINKED.replace(old, new)).unwrap()
}

/// Returns the results of two calls on one instance.
fn results(component: &[u8]) -> [u32; 2] {
    let room = engine::PoolCapacity {
        calls: 1,
        memory_bytes: 1 << 16,
    };
    let (engine, _) = engine::runtime(room).unwrap();
    let component = wasmtime::component::Component::new(&engine, component).unwrap();
    let mut linker = Linker::new(&engine);
    let mut root = linker.root();
    root.func_wrap("double", |_, (n,): (u32,)| Ok((2 * n,)))
        .unwrap();
    root.func_wrap("sum", |_, (text,): (String,)| {
        Ok((text.bytes().map(u32::from).sum::<u32>(),))
    })
    .unwrap();
    let mut store = Store::new(&engine, ());
    store.set_epoch_deadline(1);
    let instance = linker.instantiate(&mut store, &component).unwrap();
    let run = instance.get_typed_func::<(), (u32,)>(&mut store, "run");
    let run = run.unwrap();
    [(); 2].map(|()| run.call(&mut store, ()).unwrap().0)
}

fn modules(component: &[u8]) -> Vec<library::Library<'_>> {
    let module = |payload: wasmparser::Result<Payload>| match payload.unwrap() {
        Payload::ModuleSection {
            unchecked_range, ..
        } => Some(library::Library::parse(&component[unchecked_range]).unwrap()),
        _ => None,
    };
    let payloads = Parser::new(0).parse_all(component);
    payloads.filter_map(module).collect()
}

#[test]
fn a_merged_component_behaves_like_the_original() {
    let check = |original: Vec<u8>, expected| {
        assert_eq!(results(&original), expected);
        assert_eq!(results(&merged(&original).unwrap()), expected);
    };
    let in_last = |fields| linked_with(";; in last", fields);
    check(in_last(""), [1113, 1115]);
    // A later segment overwrites an earlier one.
    check(in_last("(elem (i32.const 3) func $hundred)"), [1211, 1211]);
    // Once `relocate` is reachable, the address is no longer a constant.
    let relocating = "(func $moved (result i32) (call $init) (i32.const 100))
        (elem (i32.const 5) func $moved)";
    check(in_last(relocating), [1113, 1104]);
}

#[test]
fn libraries_become_one_module_with_constant_addresses() {
    let component = merged(&wat::parse_str(LINKED).unwrap()).unwrap();
    let [module, _fixup] = &modules(&component)[..] else {
        panic!("only the module with late imports stays separate");
    };
    assert_eq!(module.imports.len(), 1, "`double`");
    assert_eq!(module.globals.len(), 2, "`calls` and `wide`");
    assert_eq!(module.bodies.len(), 5, "all but `relocate` and `init`");
    let names: Vec<_> = module.names.values().copied().collect();
    assert_eq!(names, ["count", "thousand", "hundred"]);
}

#[test]
fn a_component_that_could_behave_differently_is_not_merged() {
    let check = |old, new, expected| match merged(&linked_with(old, new)) {
        Err(Error::UserError(construct)) => assert_eq!(construct, expected),
        other => panic!("{expected}: {:?}", other.map(|_| "merged")),
    };
    let add = |fields, expected| check(";; in component", fields, expected);
    check("dylink.0", "other", "no shared library");
    check(";; in last", "(start $init)", "a start function");
    check(
        "(func $init",
        r#"(import "shim" "table" (table $t 1 funcref)) (elem (table $t) (i32.const 0) func) (func $init"#,
        "element segments that would change their order",
    );
    add(
        "(core instance (instantiate $main))",
        "a module with two instances",
    );
    add(
        "(component (core module $m) (core instance (instantiate $m)))",
        "a nested core instance",
    );
    add(
        r#"(export "m" (core module $main))"#,
        "a destructor, or a module that is passed around",
    );
    add(
        r#"(core module $m (import "" "sum" (func (param i32 i32) (result i32))) (import "" "calls" (global (mut i32))))
        (core instance (instantiate $m (with "" (instance (export "sum" (func $sum)) (export "calls" (global $main "calls"))))))"#,
        "state in a separate module",
    );
}

#[test]
fn an_invalid_component_is_left_for_the_compiler_to_report() {
    let invalid = linked_with(";; in last", "(func (call 99))");
    assert!(matches!(merged(&invalid), Err(Error::ParseError(_))));
    let whole = wat::parse_str(LINKED).unwrap();
    assert!(merged(&whole[..whole.len() - 1]).is_err());
}
