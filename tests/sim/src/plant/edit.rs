//! Adds the planted mistakes to the source text of the core.
//!
//! Functions are found by name, and code is compared token by token. So a plant survives other formatting, other
//! comments, and changes elsewhere in its function.

use std::{
    collections::BTreeMap,
    fs, io, iter,
    path::{Path, PathBuf},
};

use proc_macro2::{Delimiter, Group, Ident, Span, TokenStream, TokenTree};

use super::{Change, Plant, plants};

/// Returns the text of every file of the core with all mistakes, by its path in `core/src`.
///
/// # Errors
/// The plant and the function that do not fit any longer.
pub(super) fn planted_sources(core: &Path) -> Result<BTreeMap<PathBuf, String>, String> {
    let mut functions: BTreeMap<_, Vec<(usize, &Plant)>> = BTreeMap::new();
    for (number, plant) in plants().enumerate() {
        for function in plant.changes.iter().map(|change| change.function) {
            let users = functions.entry(function).or_default();
            if users.last().is_none_or(|(last, _)| *last != number) {
                users.push((number, plant));
            }
        }
    }
    let mut sources = BTreeMap::new();
    read_sources(core, Path::new(""), &mut sources).map_err(|error| format!("{}: {error}", core.display()))?;
    for (function, users) in functions {
        let names: Vec<_> = users.iter().map(|(_, plant)| plant.name).collect();
        let fail = |error| format!("plant {}: {}: {}: {error}", names.join(", "), function.0, function.1);
        let source = sources.get_mut(Path::new(function.0)).ok_or_else(|| fail("there is no such file".to_owned()))?;
        let tokens: TokenStream = source.parse().map_err(|error| fail(format!("{error}")))?;
        let mut found = 0;
        let tokens = edit_function(tokens, function.1, &mut found, &|body| with_mistakes(&body, function, &users))?;
        if found != 1 {
            return Err(fail(format!("the file has {found} functions with this name")));
        }
        *source = tokens.to_string();
    }
    Ok(sources)
}

fn read_sources(core: &Path, folder: &Path, sources: &mut BTreeMap<PathBuf, String>) -> io::Result<()> {
    for entry in fs::read_dir(core.join(folder))? {
        let entry = entry?;
        let path = folder.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            read_sources(core, &path, sources)?;
        } else {
            sources.insert(path, fs::read_to_string(entry.path())?);
        }
    }
    Ok(())
}

type Edit<'a> = &'a dyn Fn(TokenStream) -> Result<TokenStream, String>;

/// Replaces the body of every function with this name. Functions with a planted mistake are no longer `const`.
fn edit_function(tokens: TokenStream, name: &str, found: &mut usize, edit: Edit<'_>) -> Result<TokenStream, String> {
    let is = |token: Option<&TokenTree>, word: &str| matches!(token, Some(TokenTree::Ident(ident)) if ident == word);
    let mut edited: Vec<TokenTree> = Vec::new();
    let mut in_function = false;
    for token in tokens {
        if is(Some(&token), name) && is(edited.last(), "fn") {
            in_function = true;
            if let Some(before) = edited.len().checked_sub(2)
                && is(edited.get(before), "const")
            {
                edited.remove(before);
            }
        }
        edited.push(match token {
            TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => {
                let content = if std::mem::take(&mut in_function) {
                    *found += 1;
                    edit(group.stream())?
                } else {
                    edit_function(group.stream(), name, found, edit)?
                };
                TokenTree::Group(Group::new(Delimiter::Brace, content))
            }
            other => other,
        });
    }
    Ok(edited.into_iter().collect())
}

/// Returns `if` the plant is active `{ mistaken body } else { original body }`, for each plant.
fn with_mistakes(body: &TokenStream, function: (&str, &str), users: &[(usize, &Plant)]) -> Result<TokenStream, String> {
    let mut all = TokenStream::new();
    for (number, plant) in users {
        let changes = plant.changes.iter().filter(|change| change.function == function);
        let mistaken = changes.clone().try_fold(body.clone(), |body, change| {
            change_body(&body, change)
                .map_err(|error| format!("plant {}: {}: {}: {error}", plant.name, function.0, function.1))
        })?;
        let condition = format!("if crate::plant::is_active({number}, {:?})", plant.name);
        all.extend(parse(&condition)?);
        all.extend([block(mistaken), TokenTree::Ident(Ident::new("else", Span::call_site()))]);
    }
    all.extend([block(body.clone())]);
    Ok(all)
}

fn block(content: TokenStream) -> TokenTree {
    TokenTree::Group(Group::new(Delimiter::Brace, content))
}

fn change_body(body: &TokenStream, change: &Change) -> Result<TokenStream, String> {
    let new = parse(change.new)?;
    let Some(old) = change.old else { return Ok(new) };
    let old: Vec<_> = parse(old)?.into_iter().collect();
    let mut found = 0;
    let changed = replace(body.clone(), &old, &new, &mut found);
    if found == 1 {
        Ok(changed)
    } else {
        Err(format!("it has this code {found} times: {}", change.old.unwrap_or_default()))
    }
}

fn parse(code: &str) -> Result<TokenStream, String> {
    code.parse().map_err(|error| format!("{code}: {error}"))
}

/// Replaces a sequence of tokens wherever it occurs.
fn replace(tokens: TokenStream, old: &[TokenTree], new: &TokenStream, found: &mut usize) -> TokenStream {
    let tokens: Vec<_> = tokens.into_iter().collect();
    let mut rest = tokens.as_slice();
    let mut replaced = TokenStream::new();
    while let [first, others @ ..] = rest {
        if rest.len() >= old.len() && iter::zip(rest, old).all(|(token, old)| is_same(token, old)) {
            *found += 1;
            replaced.extend(new.clone());
            rest = &rest[old.len()..];
            continue;
        }
        replaced.extend([match first {
            TokenTree::Group(group) => {
                TokenTree::Group(Group::new(group.delimiter(), replace(group.stream(), old, new, found)))
            }
            other => other.clone(),
        }]);
        rest = others;
    }
    replaced
}

fn is_same(token: &TokenTree, other: &TokenTree) -> bool {
    match (token, other) {
        (TokenTree::Group(group), TokenTree::Group(other)) => {
            let (tokens, others): (Vec<_>, Vec<_>) =
                (group.stream().into_iter().collect(), other.stream().into_iter().collect());
            group.delimiter() == other.delimiter()
                && tokens.len() == others.len()
                && iter::zip(&tokens, &others).all(|(token, other)| is_same(token, other))
        }
        (TokenTree::Punct(punct), TokenTree::Punct(other)) => punct.as_char() == other.as_char(),
        (TokenTree::Ident(_), TokenTree::Ident(_)) | (TokenTree::Literal(_), TokenTree::Literal(_)) => {
            token.to_string() == other.to_string()
        }
        _ => false,
    }
}
