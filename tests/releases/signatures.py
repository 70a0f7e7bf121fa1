"""Lists what programs can rely on in Rust libraries, from rustdoc's JSON: https://docs.rs/rustdoc-types.

The result has facts for each public path, such as `fn len(&Self) -> usize` for `library::List`. A fact names a type by
a public path, so it stays the same when the type moves to another module or crate and is re-exported.
"""

import json
import re
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from crates import Describer

Json = dict[str, Any]
# The facts about each public path.
Facts = dict[str, set[str]]

# The number by which a description refers to its own crate.
LOCAL = 0
# Begins a fact about what the implementations of a trait must have. Unlike other facts, a new one breaks programs.
REQUIRES = "requires "
# Begins the only fact about each further path of an item.
SAME_AS = "is the same as "
# Begins the name of a type that appears in a signature, but has no public path.
UNNAMED = "(unnamed)::"
CONSTANT_ARGUMENT = re.compile(r"(?:<|[,;] )([A-Z][A-Z_\d]*)(?=[,>\]])")
# The compiler implements these, but stable Rust cannot name them.
UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}


@dataclass(frozen=True)
class Item:
    """An entry of a crate's description."""

    crate: str
    number: int
    json: Json = field(compare=False)
    description: Json = field(compare=False)

    @property
    def name(self) -> str:
        return str(self.json["name"])

    @property
    def kind(self) -> str:
        return str(next(iter(self.json["inner"])))

    @property
    def inner(self) -> Any:
        return self.json["inner"][self.kind]

    @property
    def is_promised(self) -> bool:
        """Hidden items promise nothing, unless they are hidden because they are deprecated."""
        is_hidden = any("doc(hidden)" in str(attribute) for attribute in self.json["attrs"])
        return not is_hidden or self.json["deprecation"] is not None

    @property
    def is_exhaustive(self) -> bool:
        return "non_exhaustive" not in self.json["attrs"]

    def others(self, numbers: Iterable[int | None]) -> list["Item"]:
        """Returns items of the same crate, without those that rustdoc has left out."""
        index = self.description["index"]
        return [
            Item(self.crate, n, index[str(n)], self.description) for n in numbers if n is not None and str(n) in index
        ]


@dataclass(frozen=True)
class Export:
    """A path by which programs can name an item. An item of a third party is only a name."""

    path: str
    item: Item | str
    is_promised: bool


def facts(libraries: Iterable[str], describe: Describer, *released: Facts) -> Facts:
    """Returns the facts about `libraries`. An item with several paths keeps the name that it has in `released`."""
    workspace = read_workspace(describe)
    paths = defaultdict(list)
    hidden = set()
    for library in libraries:
        root = workspace.root(library)
        if root is None:
            sys.exit(f"the library {library} is gone")
        for export in workspace.exports(Export(library, root, is_promised=True), ()):
            if export.is_promised:
                paths[export.item].append(export.path)
            else:
                hidden.add(export.item)

    names = {item: preferred_name(item, own, released) for item, own in paths.items() if isinstance(item, Item)}
    found: Facts = defaultdict(set)
    for item, own in paths.items():
        for path in own:
            if isinstance(item, str):
                found[path].add(SAME_AS + item)
            elif item.kind == "module":
                found[path].add("mod")
            elif path != names[item]:
                found[path].add(SAME_AS + names[item])

    writer = Writer(workspace, names)
    # The list grows by the types that have no public path, but appear in a signature. Hidden ones promise nothing.
    hidden -= paths.keys()
    for part in (writer.definition, writer.trait_implementations):
        for item in writer.reached:
            found[writer.names[item]].update(() if item in hidden else part(item))

    # The value of a constant is a part of each type that has it as an argument, such as `Config<PEERS_MAX>`.
    arguments = {name for own in found.values() for fact in own for name in re.findall(CONSTANT_ARGUMENT, fact)}
    for item, name in names.items():
        if item.kind == "constant" and item.name in arguments:
            found[name].add(f"= {item.inner['const']['value']}")
    return found


def preferred_name(item: Item, paths: list[str], releases: Iterable[Facts]) -> str:
    """Returns the item's name in the first list that has it. For a new item, returns the path nearest its own."""
    for released in releases:
        for path in paths:
            if path in released and not any(fact.startswith(SAME_AS) for fact in released[path]):
                return path
        if UNNAMED + item.name in released and not any(path in released for path in paths):
            return UNNAMED + item.name
    return min(paths, key=lambda it: (not it.endswith(f"::{item.name}"), not it.startswith(item.crate), len(it), it))


def breaks(released: Facts, today: Facts) -> Iterator[str]:
    """Yields one line for each fact of a release that no longer holds."""
    holding = {with_owner(path, fact) for path, own in today.items() for fact in own}
    for path, before in sorted(released.items()):
        after = today.get(path)
        if after is None:
            yield f"{path} is gone"
            continue
        lost = [fact for fact in sorted(before) if with_owner(path, fact) not in holding]
        yield from (f"{path} has lost: {fact}" for fact in lost if not fact.startswith(REQUIRES))
        yield from (f"{path} now {fact}" for fact in sorted(after - before) if fact.startswith(REQUIRES))


def without(earlier: Facts, later: Facts) -> Facts:
    """Returns the names and facts of `earlier` that `later` lacks."""
    rest = {path: own - later.get(path, set()) for path, own in earlier.items()}
    return {path: own for path, own in rest.items() if own or path not in later}


def with_owner(path: str, fact: str) -> tuple[str, str]:
    """Returns the path that a fact is about, and the fact as it would stand there.

    Rustdoc lists `impl From<A> for B` under A, B or both, depending on the crates that they are in.
    """
    other = re.fullmatch(r"(impl.*) for ([\w:()]+)(, type .*|)", fact)
    return (other[2], other[1] + other[3]) if other else (path, fact)


@cache
def read_workspace(describe: Describer) -> "Workspace":
    """Lets the comparisons with all releases share today's descriptions, which take long to parse."""
    return Workspace(describe)


class Workspace:
    """Follows references from one crate's description to another's. It describes only the crates that it reaches."""

    def __init__(self, describe: Describer) -> None:
        self.describe = describe
        self.root = cache(self.read_root)
        self.definitions: dict[tuple[str, ...], Item] = {}

    def read_root(self, crate: str) -> Item | None:
        path = self.describe(crate)
        if path is None:
            return None
        description = json.loads(path.read_text())
        root = Item(crate, description["root"], description["index"][str(description["root"])], description)
        for number, entry in description["paths"].items():
            if entry["crate_id"] == LOCAL:
                self.definitions |= {(entry["kind"], *entry["path"]): item for item in root.others([int(number)])}
        return root

    def resolve(self, origin: Item, number: int) -> Item | str:
        """Returns the item to which `origin` refers. For an item of a third party, returns a name."""
        entry = origin.description["paths"].get(str(number))
        if entry is None or entry["crate_id"] == LOCAL:
            return next(iter(origin.others([number])), "a private item")
        crate, *inner = entry["path"]
        if self.root(crate):
            return self.definitions[(entry["kind"], crate, *inner)]
        # Private modules are left out, because they change with the version of that crate.
        return "::".join([inner[0] if crate in ("alloc", "core", "std") else crate, *inner[-1:]])

    def exports(self, export: Export, parents: tuple[Item, ...]) -> Iterator[Export]:
        """Yields `export`, and all that it contains if it is a module."""
        yield export
        module = export.item
        if isinstance(module, Item) and module.kind == "module" and module not in parents:
            for member in self.members(module, export.path, export.is_promised):
                yield from self.exports(member, (*parents, module))

    def members(self, module: Item, path: str, is_promised: bool) -> Iterator[Export]:
        for item in module.others(module.inner["variants" if module.kind == "enum" else "items"]):
            if item.json["visibility"] != "public" and item.kind != "variant":
                continue
            if item.kind != "use":
                yield Export(f"{path}::{item.name}", item, is_promised and item.is_promised)
                continue
            target = self.resolve(item, item.inner["id"])
            if isinstance(target, Item) and item.inner["is_glob"]:
                yield from self.members(target, path, is_promised and item.is_promised)
            else:
                yield Export(f"{path}::{item.inner['name']}", target, is_promised and item.is_promised)


class Writer:
    """Writes definitions and types in a notation that is close to Rust's."""

    def __init__(self, workspace: Workspace, names: dict[Item, str]) -> None:
        self.workspace = workspace
        self.names = names
        self.reached = [item for item in names if item.kind != "module"]
        # The item whose description resolves the references in a type, and the type that is written as `Self`.
        self.origin = self.reached[0]
        self.own_type = ""

    def definition(self, item: Item) -> Iterator[str]:
        self.origin = item
        self.own_type = ""
        match item.kind:
            case "struct" | "union":
                yield f"{item.kind}{self.generics(item.inner['generics'])}"
                yield from self.fields(item, "")
            case "enum":
                yield f"enum{self.generics(item.inner['generics'])}"
                yield from self.variants(item)
            case "trait":
                yield from self.trait(item)
            case _:
                yield from self.member(item, "")
        yield from (f"repr {it['repr']['kind']} {it['repr']['int']}" for it in item.json["attrs"] if "repr" in it)

        for block in self.implementations(item):
            if block.inner["trait"] is None:
                head = self.head(block)
                for member in block.others(block.inner["items"]):
                    if member.is_promised and member.json["visibility"] == "public":
                        yield from (
                            fact + f" in {head}" * (head != "impl") for fact in self.member(member, member.name)
                        )

    def trait_implementations(self, item: Item) -> Iterator[str]:
        """Yields those that programs can use. So it leaves out the conversions to the types of inner crates."""
        self.origin = item
        for block in self.implementations(item):
            trait = block.inner["trait"]
            if trait is None or block.inner["is_negative"] or trait["path"].rpartition("::")[2] in UNSTABLE_TRAITS:
                continue
            types = [member for member in block.others(block.inner["items"]) if member.kind == "assoc_type"]
            used = self.references([trait, block.inner["for"], [member.inner for member in types]])
            if all(isinstance(other, str) or other in self.names for other in used):
                head = self.head(block)
                yield head + "".join(f", type {member.name} = {self.type(member.inner['type'])}" for member in types)

    def implementations(self, item: Item) -> list[Item]:
        """Leaves out what a type gets from blanket implementations, such as `Into`."""
        member = {"enum": "impls", "struct": "impls", "union": "impls", "trait": "implementations"}.get(item.kind)
        numbers = item.inner[member] if member else []
        return [block for block in item.others(numbers) if block.is_promised and not block.inner["blanket_impl"]]

    def references(self, value: Any) -> Iterator[Item | str]:
        if isinstance(value, dict) and "id" in value:
            yield self.workspace.resolve(self.origin, value["id"])
        if isinstance(value, dict | list):
            for part in value.values() if isinstance(value, dict) else value:
                yield from self.references(part)

    def head(self, block: Item) -> str:
        """Returns the first line of an `impl`, and makes its type `Self` for what follows."""
        self.own_type = ""
        own_type = self.type(block.inner["for"])
        self.own_type = own_type
        trait = f" {self.path(block.inner['trait'])}" if block.inner["trait"] else ""
        subject = f" for {own_type}" if own_type != self.names[self.origin] else ""
        return f"impl{self.generics(block.inner['generics'])}{trait}{subject}"

    def fields(self, item: Item, prefix: str) -> Iterator[str]:
        """Yields the fields of a struct or variant, and whether programs can write literals and complete patterns."""
        shape = item.inner.get("kind", {"plain": item.inner})
        form, content = next(iter(shape.items())) if isinstance(shape, dict) else ("unit", [])
        numbers = content["fields"] if isinstance(content, dict) else content
        fields = [it for it in item.others(numbers) if it.is_promised]
        fields = [it for it in fields if it.json["visibility"] == "public" or item.kind == "variant"]
        yield from (f"{prefix}field {it.name}: {self.type(it.inner)}" for it in fields)

        is_complete = len(fields) == len(numbers) and not (isinstance(content, dict) and content["has_stripped_fields"])
        if is_complete and item.is_exhaustive:
            names = ", ".join(sorted(it.name for it in fields))
            yield f"{prefix}is exhaustive" + {"unit": "", "tuple": f" with ({names})"}.get(form, f" with {{ {names} }}")

    def variants(self, item: Item) -> Iterator[str]:
        variants = item.others(item.inner["variants"])
        can_be_cast = all(variant.inner["kind"] == "plain" and variant.is_exhaustive for variant in variants)
        number = -1
        for variant in variants:
            number = int(variant.inner["discriminant"]["value"]) if variant.inner["discriminant"] else number + 1
            if variant.is_promised:
                yield f"variant {variant.name}"
                yield from self.fields(variant, f"variant {variant.name} ")
                yield from [f"variant {variant.name} = {number}"] * can_be_cast
        if item.is_exhaustive:
            yield f"is exhaustive with {', '.join(sorted(variant.name for variant in variants))}"

    def trait(self, item: Item) -> Iterator[str]:
        generics, bounds = self.generics(item.inner["generics"]), self.bounds(item.inner["bounds"])
        yield f"{'unsafe ' * item.inner['is_unsafe']}trait{generics}{f': {bounds}' * bool(bounds)}"
        yield from ["is dyn compatible"] * item.inner["is_dyn_compatible"]
        for member in item.others(item.inner["items"]):
            default = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[member.kind]
            if not member.inner[default]:
                yield REQUIRES + member.name
            if member.is_promised:
                yield from self.member(member, member.name)

    def member(self, item: Item, name: str) -> Iterator[str]:
        """Yields the facts about an item that has no members of its own."""
        name = f" {name}" if name else ""
        match item.kind:
            case "function":
                header = item.inner["header"]
                qualifiers = "async " * header["is_async"] + "unsafe " * header["is_unsafe"]
                qualifiers += "extern " * (header["abi"] != "Rust")
                yield f"{qualifiers}fn{name}{self.signature(item.inner['sig'])}{self.generics(item.inner['generics'])}"
                yield from [f"const fn{name}"] * header["is_const"]
            case "constant" | "assoc_const":
                yield f"const{name}: {self.type(item.inner['type'])}"
            case "static":
                yield f"static{' mut' * item.inner['is_mutable']}: {self.type(item.inner['type'])}"
            case "type_alias":
                yield f"type{self.generics(item.inner['generics'])} = {self.type(item.inner['type'])}"
            case "assoc_type":
                yield f"type{name}{self.generics(item.inner['generics'])}: {self.bounds(item.inner['bounds'])}"
            case "macro" | "variant":
                yield item.kind
            case _:
                sys.exit(f"cannot describe the {item.kind} {item.name}")

    def type(self, value: Json) -> str:
        match value:
            case {"resolved_path": path}:
                text = self.path(path)
                return "Self" if text == self.own_type else text
            case {"generic": name} | {"primitive": name}:
                return str(name)
            case {"borrowed_ref": {"lifetime": lifetime, "is_mutable": is_mutable, "type": inner}}:
                return f"&{f'{lifetime} ' if lifetime else ''}{'mut ' * is_mutable}{self.type(inner)}"
            case {"raw_pointer": {"is_mutable": is_mutable, "type": inner}}:
                return f"*{'mut' if is_mutable else 'const'} {self.type(inner)}"
            case {"tuple": parts}:
                return f"({', '.join(map(self.type, parts))}{',' * (len(parts) == 1)})"
            case {"slice": inner}:
                return f"[{self.type(inner)}]"
            case {"array": {"type": inner, "len": length}}:
                return f"[{self.type(inner)}; {length}]"
            case {"impl_trait": bounds}:
                return f"impl {self.bounds(bounds)}"
            case {"dyn_trait": {"traits": traits, "lifetime": lifetime}}:
                return "dyn " + " + ".join(
                    sorted(self.path(it["trait"]) for it in traits) + [lifetime] * bool(lifetime)
                )
            case {"function_pointer": {"sig": signature, "header": header}}:
                return f"{'unsafe ' * header['is_unsafe']}fn{self.signature(signature)}"
            case {"qualified_path": {"name": name, "args": arguments, "self_type": owner}}:
                return f"{self.type(owner)}::{name}{self.arguments(arguments)}"
        sys.exit(f"cannot describe the type {value} in {self.origin.name}")

    def path(self, path: Json) -> str:
        item = self.workspace.resolve(self.origin, path["id"])
        if isinstance(item, Item) and item not in self.names:
            self.names[item] = UNNAMED + item.name
            self.reached.append(item)
        return (item if isinstance(item, str) else self.names[item]) + self.arguments(path["args"])

    def signature(self, signature: Json) -> str:
        inputs = ", ".join("self: " * (name == "self") + self.type(it) for name, it in signature["inputs"])
        return f"({inputs}){self.output(signature['output'])}"

    def output(self, value: Json | None) -> str:
        return f" -> {self.type(value)}" if value else ""

    def arguments(self, value: Json | None) -> str:
        if value is None:
            return ""
        if call := value.get("parenthesized"):
            return f"({', '.join(map(self.type, call['inputs']))}){self.output(call['output'])}"
        parts = [self.argument(it) for it in value["angle_bracketed"]["args"] if it != {"lifetime": "'_"}]
        for constraint in value["angle_bracketed"]["constraints"]:
            equal, bounds = constraint["binding"].get("equality"), constraint["binding"].get("constraint")
            parts.append(constraint["name"] + (f" = {self.argument(equal)}" if equal else f": {self.bounds(bounds)}"))
        return f"<{', '.join(parts)}>" if parts else ""

    def argument(self, value: Json) -> str:
        ((kind, content),) = value.items()
        return self.type(content) if kind == "type" else str(content if kind == "lifetime" else content["expr"])

    def bounds(self, bounds: list[Json]) -> str:
        def text(bound: Json) -> str:
            if trait := bound.get("trait_bound"):
                return ("?" if trait["modifier"] == "maybe" else "") + self.path(trait["trait"])
            if "use" in bound:
                return f"use<{', '.join(name for captured in bound['use'] for name in captured.values())}>"
            return str(bound["outlives"])

        return " + ".join(sorted(map(text, bounds)))

    def generics(self, generics: Json) -> str:
        """Writes all bounds as a `where` clause, so that it does not matter where the source has them."""
        parameters = []
        bounds: dict[str, list[Json]] = defaultdict(list)
        for parameter in generics["params"]:
            ((kind, content),) = parameter["kind"].items()
            name = parameter["name"]
            if kind == "const":
                default = f" = {content['default']}" if content["default"] else ""
                parameters.append(f"const {name}: {self.type(content['type'])}{default}")
            elif kind == "lifetime":
                parameters.append(name)
                bounds[name] += [{"outlives": other} for other in content["outlives"]]
            elif not content["is_synthetic"]:
                parameters.append(name + (f" = {self.type(content['default'])}" if content["default"] else ""))
                bounds[name] += content["bounds"]
        for predicate in generics["where_predicates"]:
            if content := predicate.get("bound_predicate"):
                bounds[self.type(content["type"])] += content["bounds"]
            else:
                content = predicate["lifetime_predicate"]
                bounds[content["lifetime"]] += [{"outlives": other} for other in content["outlives"]]

        clauses = ", ".join(f"{name}: {self.bounds(own)}" for name, own in sorted(bounds.items()) if own)
        return (f" <{', '.join(parameters)}>" if parameters else "") + (f" where {clauses}" if clauses else "")
