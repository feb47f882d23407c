"""Which files enter the image, how their folder is updated, and the check of their syntax."""

from builder import files, selection, syntax
from builder.errors import BuildError

from . import TOOLS, FolderTest


class SelectionTest(FolderTest):
    def names(self, root):
        return list(selection.select(root, root / "work"))

    def test_private_and_generated_files_stay_out(self):
        private = [".env", "prod.env", ".git/config", "a/.secret", "a/__pycache__/a.pyc", "compose.yml", "work/a"]
        private += ["any/pyvenv.cfg", "any/lib/a.py", "node_modules/a.js", "app.py~"]
        public = ["app.py", "data/.gitignore", "logs/.gitkeep", "static/.well-known/security.txt", "static/ä b.css"]
        self.assertEqual(self.names(self.folder(dict.fromkeys(private + public, ""))), public)

    def test_links_lead_only_to_selected_files(self):
        root = self.folder({"app.py": "", ".env": "", "a/b": "", "key": "", ".dockerignore": "key", "../outside": ""})
        targets = {"same": "app.py", "c": "a", "out": "../outside", "up": "..", "env": ".env", "k": "key"}
        for name, target in {**targets, "a/root": "..", "loop": "loop", "broken": "missing"}.items():
            (root / name).symlink_to(target)
        self.assertEqual(self.names(root), ["a/b", "app.py", "c/b", "same"])

    def test_dockerignore(self):
        names = ["a.db", "data/a.db", "data/b.log", "docs/a", "docs/keep", "x1"]
        rules = "\ufeff*.db\r\n# x\r\n**/*.log\r\n/docs/\r\n!docs/keep\r\nx[0-9]"
        root = self.folder({**dict.fromkeys(names, ""), ".dockerignore": rules})
        self.assertEqual(self.names(root), ["data/a.db", "docs/keep"])


class UpdateTest(FolderTest):
    def test_only_changes_are_written(self):
        root, work = self.folder({"same": "1", "edited": "1", "kind/a": "1"}), self.folder({"library": "x"})

        def update():
            sources = selection.select(root, work)
            changed = files.changed(sources, work / "files")
            files.update(work / "files", sources, changed, "{}", work / "library")
            return changed

        update()
        (root / "edited").write_text("2")
        (root / "kind/a").unlink()
        (root / "kind").rmdir()
        (root / "kind").write_text("3")

        self.assertEqual(update(), {"edited": b"2", "kind": b"3"})
        self.assertEqual(update(), {})
        self.assertEqual((work / "files" / files.LIBRARY).read_text(), "x")


class SyntaxTest(FolderTest):
    def test_errors_name_the_file_and_the_line(self):
        for source in (b"a = 1\ndef f(:\n", b"a = 1\nreturn 1\n", b"type A = int\n  b = 1\n", b"a = 1\nb = '\xff'"):
            with self.subTest(source), self.assertRaisesRegex(BuildError, r'"shop/a.py", line 2'):
                syntax.check({"shop/a.py": source}, TOOLS)

    def test_errors_after_parsing_are_found(self):
        for source in (b"def f(a, a): pass", b"def f():\n    nonlocal a", b"f(a=1, a=2)", b"break", b"a\0"):
            with self.subTest(source), self.assertRaises(BuildError):
                syntax.check({"a.py": source}, TOOLS)

    def test_the_grammar_is_that_of_the_component(self):
        new = b'type A[T] = list[T]\na = t"{1}"\ntry: pass\nexcept A, A: pass\n'
        saved = [b"\xef\xbb\xbfa = 1\r\n", b"# coding: latin-1\na = '\xe4'\n"]
        syntax.check({f"{index}.py": source for index, source in enumerate([new, *saved])}, TOOLS)
