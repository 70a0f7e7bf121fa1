//! Extracts commands, links and file names from the documentation.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Top-level folders of the repository. Inline code that begins with one of them is taken as a path.
const FOLDERS: [&str; 11] = [
    ".ci/",
    "adapters/",
    "contrib/",
    "core/",
    "deploy/",
    "docs/",
    "model/",
    "node-linux/",
    "node-mcu/",
    "tests/",
    ".github/",
];

/// A page, by its path in the repository.
pub(crate) struct Page {
    pub(crate) name: String,
    pub(crate) text: String,
}

/// A heading with the shell commands below it.
pub(crate) struct Section {
    /// The path of its page in the repository.
    pub(crate) page: String,
    pub(crate) title: String,
    /// The blocks marked `sh`, verbatim.
    pub(crate) blocks: Vec<String>,
    /// Their commands, without comments, each in one line.
    pub(crate) commands: Vec<String>,
}

/// Returns the root of the repository.
pub(crate) fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

impl Page {
    /// Returns all pages but the changelog, which describes earlier versions.
    pub(crate) fn all() -> Vec<Self> {
        let mut names = Vec::new();
        for folder in ["", "adapters", "core", "docs", "node-linux", "tests"] {
            for entry in repository().join(folder).read_dir().unwrap().flatten() {
                let path = entry.path();
                if path.extension().is_some_and(|extension| extension == "md") && !path.ends_with("CHANGELOG.md") {
                    names.push(path.strip_prefix(repository()).unwrap().display().to_string());
                }
            }
        }
        names.sort();
        assert!(names.len() > 8, "{names:?}");
        names.iter().map(|name| Self::read(name)).collect()
    }

    pub(crate) fn read(name: &str) -> Self {
        let text = fs::read_to_string(repository().join(name)).unwrap();
        Self { name: name.to_owned(), text }
    }

    pub(crate) fn path(&self) -> PathBuf {
        repository().join(&self.name)
    }

    /// Returns the sections that have commands.
    pub(crate) fn sections(&self) -> Vec<Section> {
        let mut sections: Vec<Section> = Vec::new();
        let (mut title, mut block) = (String::new(), None::<String>);
        for line in self.text.lines() {
            match &mut block {
                Some(text) if line == "```" => {
                    let section = match sections.last_mut() {
                        Some(section) if section.title == title => section,
                        _ => {
                            sections.push(Section {
                                page: self.name.clone(),
                                title: title.clone(),
                                blocks: vec![],
                                commands: vec![],
                            });
                            sections.last_mut().unwrap()
                        }
                    };
                    section.commands.extend(commands(text));
                    section.blocks.push(block.take().unwrap());
                }
                Some(text) => *text += &format!("{line}\n"),
                None if line == "```sh" => block = Some(String::new()),
                None => {
                    if let Some(heading) = heading(line) {
                        title = heading.to_owned();
                    }
                }
            }
        }
        assert!(block.is_none(), "{}: a block without an end", self.name);
        sections
    }

    /// Returns inline code.
    pub(crate) fn code(&self) -> Vec<&str> {
        self.prose().flat_map(|line| line.split('`').skip(1).step_by(2)).collect()
    }

    /// Returns the first block in this language.
    pub(crate) fn block(&self, language: &str) -> &str {
        let block = self.text.split_once(&format!("```{language}\n")).and_then(|(_, rest)| rest.split_once("```"));
        block.unwrap_or_else(|| panic!("{}: no block of {language}", self.name)).0
    }

    /// Returns the output that the page shows for these commands: the block that directly follows theirs.
    pub(crate) fn output(&self, commands: &str) -> Option<&str> {
        let (_, rest) = self.text.split_once(&format!("```sh\n{commands}```\n\n```"))?;
        let (_language, rest) = rest.split_once('\n')?;
        rest.split("```").next()
    }

    /// Returns the cells of the page's tables, without the head that they share.
    pub(crate) fn rows(&self) -> Vec<Vec<&str>> {
        let mut rows = self.prose().filter_map(|line| line.strip_prefix("| ")?.strip_suffix(" |"));
        let head = rows.next();
        rows.filter(|row| Some(*row) != head).map(|row| row.split(" | ").collect()).collect()
    }

    pub(crate) fn links(&self) -> Vec<String> {
        let links = self.prose().flat_map(|line| line.split("](").skip(1).filter_map(|rest| rest.split(')').next()));
        links.map(str::to_owned).collect()
    }

    /// Returns the files that inline code names, each with the folder that the nearest heading names. Names with a
    /// placeholder in capitals are left out.
    pub(crate) fn files(&self) -> Vec<(String, String)> {
        let (mut folder, mut files) = (String::new(), Vec::new());
        for line in self.prose() {
            if let Some(heading) = heading(line) {
                folder = if repository().join(heading).is_dir() { heading.to_owned() } else { String::new() };
            }
            // In the table below a folder's heading, the first column has its files.
            let first = line.strip_prefix("| ").and_then(|row| row.split(" |").next()).filter(|_| !folder.is_empty());
            let listed = first.into_iter().flat_map(|cell| cell.split('`').skip(1).step_by(2));
            let named =
                line.split('`').skip(1).step_by(2).filter(|code| FOLDERS.iter().any(|root| code.starts_with(root)));
            let is_path = |code: &&str| !code.contains([' ', '*']) && !code.contains("NAME");
            files.extend(listed.chain(named).filter(is_path).map(|file| (folder.clone(), file.to_owned())));
        }
        files
    }

    /// Returns the functions and files of the tables that walk through the code.
    pub(crate) fn walk_steps(&self) -> Vec<(String, String)> {
        let step = |line: &str| {
            let mut cells = line.strip_prefix("//! | `")?.split("` | `");
            let (function, rest) = (cells.next()?, cells.next()?);
            let file = rest.split('`').next()?;
            file.ends_with(".rs").then(|| (function.to_owned(), file.to_owned()))
        };
        self.prose().filter_map(step).collect()
    }

    /// Returns the lines outside of blocks.
    fn prose(&self) -> impl Iterator<Item = &str> {
        let mut is_block = false;
        self.text.lines().filter(move |line| {
            let is_fence = line.starts_with("```");
            is_block ^= is_fence;
            !is_block && !is_fence
        })
    }
}

/// Returns the anchors that GitHub makes of the headings of a text.
pub(crate) fn anchors(text: &str) -> impl Iterator<Item = String> {
    text.lines().filter_map(heading).map(|title| {
        let letters = title.to_lowercase().replace(' ', "-");
        letters.chars().filter(|letter| letter.is_alphanumeric() || matches!(letter, '-' | '_')).collect()
    })
}

fn heading(line: &str) -> Option<&str> {
    let title = line.trim_start_matches('#');
    (title.len() < line.len()).then(|| title.trim_matches([' ', '`']))
}

fn commands(block: &str) -> Vec<String> {
    let joined = block.replace("\\\n", " ");
    let lines = joined.lines().map(|line| line.split(" # ").next().unwrap_or_default());
    let plain = lines.map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    plain.filter(|line| !line.is_empty() && !line.starts_with('#')).collect()
}
