"""Checks that public_api.py finds each kind of break through a facade, and accepts compatible changes.

It also notices when a new rustdoc describes something differently, so that the comparison would overlook it.
"""

import tempfile
import unittest
from pathlib import Path

import public_api
import signatures
from crates import ROOT, Build, Target, describer, run
from signatures import Facts

# Each is the code of a module, before and after the change.
BREAKS = {
    "removed": ("pub fn f() {}", ""),
    "renamed": ("pub struct A;", "pub struct B;"),
    "hidden": ("pub fn f() {}", "#[doc(hidden)] pub fn f() {}"),
    "removed_method": ("pub struct A; impl A { pub fn f() {} }", "pub struct A; impl A { fn f() {} }"),
    "removed_second_name": ("pub struct A; pub use A as Old;", "pub struct A;"),
    "parameter": ("pub fn f(_: u8) {}", "pub fn f(_: u16) {}"),
    "result": ("pub fn f() -> Option<u8> { None }", "pub fn f() -> Option<u16> { None }"),
    "receiver": ("pub trait T { fn f(&self); }", "pub trait T { fn f(&mut self); }"),
    "bound": ("pub fn f<T>(_: T) {}", "pub fn f<T: Send>(_: T) {}"),
    "now_async": ("pub fn f() {}", "pub async fn f() {}"),
    "no_longer_const": ("pub const fn f() {}", "pub fn f() {}"),
    "constant": ("pub const C: u8 = 1;", "pub const C: u16 = 1;"),
    "constant_in_a_type": (
        "pub const LEN: usize = 1; pub struct A<const N: usize>; pub fn f(_: A<LEN>) {}",
        "pub const LEN: usize = 2; pub struct A<const N: usize>; pub fn f(_: A<LEN>) {}",
    ),
    "no_longer_extern": ('pub extern "C" fn f() {}', "pub fn f() {}"),
    "alias": ("pub type A = u8;", "pub type A = u16;"),
    "field_type": ("pub struct A { pub a: u8, b: u8 }", "pub struct A { pub a: u16, b: u8 }"),
    "new_field": ("pub struct A { pub a: u8 }", "pub struct A { pub a: u8, pub b: u8 }"),
    "new_private_field": ("pub struct A { pub a: u8 }", "pub struct A { pub a: u8, b: u8 }"),
    "new_private_position": ("pub struct A(pub u8);", "pub struct A(pub u8, u8);"),
    "new_field_of_variant": ("pub enum E { A { a: u8 } }", "pub enum E { A { a: u8, b: u8 } }"),
    "new_variant": ("pub enum E { A }", "pub enum E { A, B }"),
    "other_discriminant": ("pub enum E { A, B }", "pub enum E { B, A }"),
    "non_exhaustive_enum": ("pub enum E { A }", "#[non_exhaustive] pub enum E { A }"),
    "non_exhaustive_struct": ("pub struct A;", "#[non_exhaustive] pub struct A;"),
    "non_exhaustive_variant": ("pub enum E { A(u8) }", "pub enum E { #[non_exhaustive] A(u8) }"),
    "lost_trait": ("#[derive(Clone)] pub struct A;", "pub struct A;"),
    "lost_send": ("pub struct A(u8);", "pub struct A(std::rc::Rc<u8>);"),
    "lost_conversion": ("pub struct A; impl From<A> for u8 { fn from(_: A) -> u8 { 0 } }", "pub struct A;"),
    "new_required_method": ("pub trait T {}", "pub trait T { fn f(&self); }"),
    "lost_default": ("pub trait T { fn f(&self) {} }", "pub trait T { fn f(&self); }"),
    "new_supertrait": ("pub trait T {}", "pub trait T: Send {}"),
    "no_longer_dyn": ("pub trait T {}", "pub trait T { fn f<A>(&self) {} }"),
    "type_without_a_path": (
        "mod m { pub struct Unreachable { pub a: u8 } } pub fn f(_: m::Unreachable) {}",
        "mod m { pub struct Unreachable { pub b: u8 } } pub fn f(_: m::Unreachable) {}",
    ),
}
COMPATIBLE = {
    "added": ("pub struct A;", "#[derive(Clone)] pub struct A; impl A { pub fn f() {} } pub fn g() {}"),
    "moved": ("pub struct A; pub fn f(_: A) {}", "mod m { pub struct A; } pub use m::*; pub fn f(_: A) {}"),
    "renamed_with_both_names": ("pub struct B; pub fn f(_: B) {}", "pub struct A; pub use A as B; pub fn f(_: A) {}"),
    "now_named": ("mod m { pub struct N; } pub fn f(_: m::N) {}", "pub struct N; pub fn f(_: N) {}"),
    "parameter_name": ("pub fn f(_a: u8) {}", "pub fn f(_b: u8) {}"),
    "where_clause": ("pub fn f<T: Send>(_: T) {}", "pub fn f<T>(_: T) where T: Send {}"),
    "raised_limit": ("pub const LIMIT: usize = 1;", "pub const LIMIT: usize = 2;"),
    "now_const": ("pub fn f() {}", "pub const fn f() {}"),
    "open_struct": ("pub struct A { pub a: u8, b: u8 }", "pub struct A { pub a: u8, pub c: u8, d: u8 }"),
    "open_enum": ("#[non_exhaustive] pub enum E { A }", "#[non_exhaustive] pub enum E { A, B }"),
    "new_default": ("pub trait T { fn f(&self); }", "pub trait T { fn f(&self) {} fn g(&self) {} }"),
    "hidden_type": (
        "#[doc(hidden)] pub struct H { pub a: u8 } pub fn f(_: H) {}",
        "#[doc(hidden)] pub struct H { pub b: u8 } pub fn f(_: H) {}",
    ),
    "hidden_removed": ("#[doc(hidden)] pub fn f() {}", ""),
}
# Each replaces a part of the C header.
HEADER_BREAKS = {
    "SY_LEADER = 33": "SY_LEADER = 34",
    "void sy_stop(sy_node *node)": "void sy_stop(sy_node *node, bool at_once)",
    "uint32_t expected_origin;": "uint64_t expected_origin;",
    "#define SY_ANY_TIMING": "#define SY_OTHER_TIMING",
}


def facts(folder: Path, modules: dict[str, str], released: Facts) -> Facts:
    """Returns the facts about a facade that re-exports the content of `modules` from another crate."""
    folder.mkdir()
    sources = {
        "inner": "".join(f"pub mod {name} {{ {code} }}\n" for name, code in modules.items()),
        "facade": "".join(f"pub mod {name} {{ pub use inner::{name}::*; }}\n" for name in modules),
    }
    crates = [Target(name, "1.0.0", folder, "lib", name, folder / f"{name}.rs", "2024") for name in sources]
    for crate in crates:
        crate.source.write_text(sources[crate.name])

    inner = folder / "libinner.rmeta"
    run("rustc", *Build({}, set(), {}).options(crates[0]), "--crate-type=lib", "--emit=metadata", "-o", inner)
    return signatures.facts(["facade"], describer(crates, Build({"inner": str(inner)}, set(), {}), folder), released)


class Comparison(unittest.TestCase):
    def changed(self, cases: dict[str, tuple[str, str]]) -> list[str]:
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)
            public_api.write(folder / "api", facts(folder / "old", {name: it[0] for name, it in cases.items()}, {}))
            released = public_api.read(folder / "api")
            today = facts(folder / "new", {name: it[1] for name, it in cases.items()}, released)
        return list(signatures.breaks(released, today))

    def test_each_break_is_found(self) -> None:
        found = {line.replace("(unnamed)", "::type_without_a_path").split("::")[1] for line in self.changed(BREAKS)}
        self.assertEqual(found, set(BREAKS))

    def test_compatible_changes_are_accepted(self) -> None:
        self.assertEqual(self.changed(COMPATIBLE), [])

    def test_a_conversion_counts_under_either_of_its_types(self) -> None:
        under_source = {"a::A": {"impl From<a::A> for a::B"}, "a::B": set()}
        under_target = {"a::A": set(), "a::B": {"impl From<a::A>"}}
        self.assertFalse(list(signatures.breaks(under_source, under_target)))
        self.assertFalse(list(signatures.breaks(under_target, under_source)))
        self.assertTrue(list(signatures.breaks(under_source, {"a::A": set(), "a::B": set()})))

    def test_an_earlier_list_keeps_what_the_later_one_lacks(self) -> None:
        earlier = {"a::Same": {"struct"}, "a::Changed": {"struct", "impl Copy"}, "a::Gone": set()}
        later = {"a::Same": {"struct", "impl Copy"}, "a::Changed": {"struct"}, "a::New": {"struct"}}
        self.assertEqual(signatures.without(earlier, later), {"a::Changed": {"impl Copy"}, "a::Gone": set()})

    def test_each_break_of_the_header_is_found(self) -> None:
        header = (ROOT / public_api.HEADER).read_text()
        for old, new in HEADER_BREAKS.items():
            lost = set(public_api.declarations(header)) - set(public_api.declarations(header.replace(old, new)))
            self.assertEqual(len(lost), 1, new)


if __name__ == "__main__":
    unittest.main()
