"""changed.py selects tests for the files that differ from a commit, in a small repository that each test makes."""
import contextlib
import io
import re
import tempfile
import unittest
from pathlib import Path

import changed

FILES: dict[str, str] = {
    ".gitignore": "var/\n",
    "Sources/DataPlane/Cache/Store.swift": "struct Store {}\n",
    "Tests/Unit/CacheTests/StoreTests.swift": "@testable import Cache\n",
    "Tests/Unit/GatewayTests/StepTests.swift": "import Cache\nimport Gateway\n",
    "Tests/Unit/NodeTests/LogTests.swift": "@testable import Logs\n",
    "Tests/Unit/TidyTests/TidyTests.swift": "",
    "Tests/Integration/support/harness.py": "",
    "Tests/Integration/cache/origin.py": 'CASES = "Vectors/cache"\n',
    "Tests/Integration/cache/test_cache.py": '@follows("purge", "By tag")\n',
    "Tests/Integration/cache/test_cache_disk.py": "",
    "Tests/Integration/cache/test_purge.py": "from test_cache_disk import Case\n",
    "Tests/Integration/monitoring/test_metrics.py": 'PAGE = "metrics.md"\n',
    "Tests/Integration/server/test_manual.py": "",
}
SWIFT: set[str] = {"CacheTests", "GatewayTests", "NodeTests", "TidyTests"}
CACHE: set[str] = {"test_cache", "test_cache_disk", "test_purge"}
PYTHON: set[str] = CACHE | {"test_metrics", "test_manual"}


class Changed(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in FILES.items():
            self.write(name, text)
        self.git("init")
        self.commit()

    def git(self, *arguments: str) -> None:
        changed.git(self.root, *arguments).check_returncode()

    def commit(self) -> None:
        self.git("add", "--all")
        self.git("-c", "user.name=Test", "-c", "user.email=test@example.test", "commit", "--no-gpg-sign", "--message", "Change")

    def write(self, name: str, text: str = "changed\n") -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def choose(self, base: str = "HEAD") -> tuple[int, str, str]:
        """The exit code, the pattern and the explanation."""
        with contextlib.redirect_stdout(io.StringIO()) as out, contextlib.redirect_stderr(io.StringIO()) as errors:
            return changed.main([base], self.root), out.getvalue().strip(), errors.getvalue()

    def selected(self, base: str = "HEAD") -> set[str]:
        code, pattern, explanation = self.choose(base)
        self.assertEqual(code, 0, explanation)
        names = {name: f"{name}.Suite/works()" for name in SWIFT} | {name: f"{name}.Case.test_cache" for name in PYTHON}
        return {name for name, test in names.items() if re.search(pattern, test)}

    def test_each_kind_of_path_selects_its_tests(self) -> None:
        cases = {
            "Sources/DataPlane/Cache/Store.swift": CACHE | {"CacheTests", "GatewayTests", "TidyTests"},
            "Sources/Monitoring/Logs/Sink.swift": {"NodeTests", "TidyTests", "test_metrics"},
            "Sources/Base/Runtime/Loop.swift": SWIFT | PYTHON,
            "Tests/Unit/NodeTests/LogTests.swift": {"NodeTests", "TidyTests"},
            "Tests/Integration/cache/test_cache.py": {"test_cache"},
            "Tests/Integration/cache/test_cache_disk.py": {"test_cache_disk", "test_purge"},
            "Tests/Integration/cache/origin.py": CACHE,
            "Tests/Integration/support/harness.py": PYTHON,
            "Tests/Vectors/cache/cases.json": CACHE,
            "Tests/Vectors/unknown/cases.json": SWIFT | PYTHON,
            "docs/guides/cache.md": {"test_manual", "TidyTests"},
            "docs/guides/metrics.md": {"test_manual", "test_metrics", "TidyTests"},
            "docs/guides/purge.md": {"test_manual", "test_cache", "TidyTests"},
            "bench/run": {"TidyTests"},
            "Package.swift": SWIFT | PYTHON,
        }
        for path, expected in cases.items():
            with self.subTest(path):
                self.write(path, FILES.get(path, "") + "\n")
                self.commit()
                self.assertEqual(self.selected("HEAD~"), expected)

    def test_uncommitted_and_untracked_files_count(self) -> None:
        self.write("Tests/Integration/cache/test_cache.py")
        self.write("Tests/Unit/NodeTests/New Tests.swift")
        self.assertEqual(self.selected(), {"test_cache", "NodeTests", "TidyTests"})

    def test_a_moved_file_selects_the_tests_of_both_folders(self) -> None:
        (self.root / "Sources/Monitoring/Logs").mkdir(parents=True)
        self.git("mv", "Sources/DataPlane/Cache/Store.swift", "Sources/Monitoring/Logs")
        self.assertEqual(self.selected(), SWIFT | CACHE | {"test_metrics"})

    def test_a_pattern_for_python_alone_lets_make_check_skip_the_swift_tests(self) -> None:
        self.write("Tests/Integration/cache/test_cache.py")
        self.assertEqual(self.choose(), (0, r"test_(cache)\.", "changed: Tests/Integration/cache: test_cache\n"))

    def test_ignored_files_and_deleted_tests_need_no_testing(self) -> None:
        self.write("var/log")
        (self.root / "Tests/Integration/cache/test_cache.py").unlink()
        self.assertEqual(self.choose()[:2], (3, ""))

    def test_an_unknown_commit_is_named(self) -> None:
        code, pattern, explanation = self.choose("absent")
        self.assertEqual((code, pattern), (2, ""))
        self.assertIn("'absent' is not a commit", explanation)


class ThisRepository(unittest.TestCase):
    def test_the_tables_name_every_folder_of_tests_and_no_other(self) -> None:
        named = {name for folders in (changed.GROUPS | changed.MODULES).values() for name in folders.split()}
        present = {path.parent.name for path in changed.ROOT.glob("Tests/Integration/*/test_*.py")}
        self.assertEqual(named, present - {"packaging"} | {"Parity"})

    def test_the_tables_name_groups_and_modules_that_exist(self) -> None:
        modules = list(changed.ROOT.glob("Sources/*/*"))
        self.assertLessEqual(changed.GROUPS.keys(), {path.parent.name for path in modules})
        self.assertLessEqual(changed.MODULES.keys(), {path.name for path in modules})
