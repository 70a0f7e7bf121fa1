"""Tests .ci/groups and .ci/run in a repository of their own, whose steps only note that they have run."""

import os
import shutil
import subprocess
import tempfile
import tomllib
import unittest
from fnmatch import fnmatchcase
from pathlib import Path

CI = Path(__file__).resolve().parent
STEPS = {step.name for step in (CI / "steps").iterdir()}
TABLE = tomllib.loads((CI / "groups.toml").read_text())
FILES = subprocess.check_output(["git", "ls-files", "-z"], cwd=CI.parent, text=True).split("\0")[:-1]


class Groups(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(CI, self.root / ".ci")
        for step in STEPS:
            self.write(f".ci/steps/{step}", f"echo {step} >> ran")
        self.write(".ci/steps/packages", 'echo packages >> ran; echo "$PACKAGE_SETS" > sets')

    def test_a_path_needs_the_groups_that_name_it(self) -> None:
        self.assertEqual(self.words(".ci/groups --paths contrib/haproxy.cfg"), ["packaging"])
        self.assertEqual(self.words(".ci/groups --paths deny.toml tests/vectors/check.py"), ["election", "lints"])
        self.assertEqual(self.words(".ci/groups --paths CHANGELOG.md"), [])

    def test_no_area_needs_more_than_two_groups(self) -> None:
        for pattern, names in TABLE["areas"].items():
            self.assertLessEqual(len(names), 2, pattern)

    def test_a_stylesheet_needs_a_browser_and_the_queue_needs_compose(self) -> None:
        self.assertEqual(self.words(".ci/groups --paths node-linux/roles/web/assets/console.css"), ["web"])
        self.words(".ci/run $(.ci/groups --paths adapters/src/broker/amqp.rs)")
        self.assertLessEqual({"chaos", "compose"}, set(self.words("cat ran")))

    def test_migrations_formats_and_promised_names_also_need_the_latest_release(self) -> None:
        for path in ["adapters/store/migrations/sqlite/new.sql", "core/src/stored.rs", "adapters/src/lib.rs"]:
            *of_area, last = self.words(f".ci/groups --paths {path}")
            self.assertEqual(last, "latest-release", path)
            self.assertTrue(of_area, path)

    def test_every_pattern_decides_about_some_file(self) -> None:
        first = {next((pattern for pattern in TABLE["areas"] if fnmatchcase(file, pattern)), None) for file in FILES}
        self.assertEqual(TABLE["areas"].keys() - first, set())
        for pattern in TABLE["released"]:
            self.assertTrue(any(fnmatchcase(file, pattern) for file in FILES), pattern)

    def test_a_changed_step_needs_its_group(self) -> None:
        self.assertEqual(self.words(".ci/groups --paths .ci/steps/fuzz"), ["election"])

    def test_an_unknown_path_needs_every_group(self) -> None:
        ended = self.shell(".ci/groups --paths CHANGELOG.md new/file")
        self.assertEqual(ended.stdout.split(), self.words(".ci/groups --all"))
        self.assertIn("new/file", ended.stderr)

    def test_every_file_of_the_repository_is_known(self) -> None:
        self.write("files", "\0".join(FILES))
        self.assertEqual(self.shell("xargs -0 .ci/groups --paths < files").stderr, "")

    def test_a_change_includes_moved_edited_and_new_files(self) -> None:
        commit = "git add . && git -c user.name=a -c user.email=a@localhost -c commit.gpgsign=false commit -qm change"
        self.write("contrib/moved", "text")
        self.write("deny.toml", "")
        self.words(f"git init -q && {commit} && git branch base && git mv contrib/moved moved.md && {commit}")
        self.write("deny.toml", "edited")
        self.write("tests/vectors/new", "")
        self.assertEqual(self.words(".ci/groups base"), ["election", "packaging", "lints"])
        self.assertNotEqual(self.shell(".ci/groups no-such-commit").returncode, 0)

    def test_every_step_belongs_to_the_quick_run_or_a_group(self) -> None:
        self.words(".ci/run all")
        self.assertEqual(set(self.words("cat ran")), STEPS)

    def test_no_group_has_the_name_of_a_step(self) -> None:
        self.assertFalse(set(self.words(".ci/groups --all")) & (STEPS | {"all"}))

    def test_every_set_of_packages_exists(self) -> None:
        table = (CI / "steps/packages").read_text()
        for name in self.words(".ci/groups --all | xargs -n 1 .ci/groups --packages"):
            self.assertIn(f"[{name}]=", table)

    def test_groups_install_their_own_packages_and_share_their_steps(self) -> None:
        self.words(".ci/run outages packaging")
        steps = ["packages", "program", "ready-image", "compose-faults", "debian", "install"]
        self.assertEqual(self.words("cat ran"), steps)
        self.assertEqual(set(self.words("cat sets")), {"common", "debian", "docker"})

    def test_a_failed_step_fails_its_group_but_stops_no_other_step(self) -> None:
        self.write(".ci/steps/simulate", "false")
        self.assertEqual(self.shell(".ci/run election").returncode, 1)
        self.assertEqual(self.words("cat ran"), ["packages", "vectors", "fuzz"])

    def test_an_unknown_name_runs_nothing(self) -> None:
        self.assertEqual(self.shell(".ci/run election typo").returncode, 2)
        self.assertFalse((self.root / "ran").exists())

    def test_the_timed_tests_begin_when_all_other_quick_steps_have_ended(self) -> None:
        self.write(".ci/steps/lint", "sleep 1; echo lint >> ran")
        self.words(".ci/run")
        self.assertEqual(self.words("tail -n 1 ran"), ["timed"])

    def write(self, path: str, text: str) -> None:
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def shell(self, script: str) -> subprocess.CompletedProcess[str]:
        # In a hook, Git's variables would lead to the real repository.
        variables = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
        command = ["bash", "-o", "pipefail", "-c", script]
        return subprocess.run(command, cwd=self.root, env=variables, capture_output=True, text=True, check=False)

    def words(self, script: str) -> list[str]:
        """Returns the output of a script that must succeed."""
        ended = self.shell(script)
        self.assertEqual(ended.returncode, 0, ended.stdout + ended.stderr)
        return ended.stdout.split()


if __name__ == "__main__":
    unittest.main()
