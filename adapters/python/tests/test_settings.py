"""The settings of Gunicorn and uWSGI."""

import os
import sys
from unittest import mock

from minicloud_runtime.programs import gunicorn_settings, uwsgi_settings

from . import FolderTest


class SettingsTest(FolderTest):
    def enter(self, files, **variables):
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.folder(files))
        for patch in (mock.patch.dict(os.environ, variables), mock.patch.object(sys, "path", sys.path.copy())):
            patch.start()
            self.addCleanup(patch.stop)

    def test_the_command_line_of_gunicorn_comes_before_the_variable_and_the_file(self):
        file = "import os\nworkers = threads = timeout = 1\nwsgi_app = 'old:app'\nother = 1"
        self.enter({"web/gunicorn.conf.py": file}, GUNICORN_CMD_ARGS="--workers=2 --threads 2")
        settings = gunicorn_settings.read(["-w3", "--chdir", "web", "shop:create_app()", "-b", ":81"])
        expected = {"workers": "3", "threads": "2", "timeout": 1, "wsgi_app": "shop:create_app()", "bind": [":81"]}
        self.assertEqual(settings, expected)
        self.assertEqual(os.path.basename(os.getcwd()), "web")

    def test_an_ini_file_of_uwsgi(self):
        lines = ["[other]", "a = 1", "[uwsgi]", "; no", "name = shop", "module = %(name).wsgi", "http = :$(PORT)"]
        lines += ["if-env = COUNT", "workers = %(_)", "endif =", "if-env = MISSING", "threads = 9", "endif ="]
        self.enter({"a.ini": "\n".join(lines)}, PORT="81", COUNT="3")
        expected = {"master": "true", "ini": "a.ini", "module": "shop.wsgi", "http": ":81"}
        settings = uwsgi_settings.read(["--master", "a.ini"])
        self.assertEqual(settings, {name: [value] for name, value in (expected | {"processes": "3"}).items()})

    def test_a_setting_that_is_not_honoured_stops_the_server_until_it_is_skipped(self):
        file = "daemon = False\nprotocol = 'http'\numask = 0\nsyslog = True\nbacklog = 9"
        self.enter({"gunicorn.conf.py": file}, GUNICORN_CMD_ARGS="--statsd-host a:1")
        names = gunicorn_settings.changed(gunicorn_settings.read(["app"]))
        with self.assertRaisesRegex(
            SystemExit, r"\A.*'gunicorn:syslog' to 'skip'\n.*'gunicorn:statsd_host' to 'skip'\Z"
        ):
            gunicorn_settings.TABLE.check(names)

        os.environ["MINICLOUD_SKIP"] = "gunicorn:syslog,gunicorn:statsd_host"
        gunicorn_settings.TABLE.check(names)
        self.assertRaisesRegex(SystemExit, "uwsgi:syslog", uwsgi_settings.TABLE.check, ["master", "syslog"])

    def test_uwsgi_adds_headers_and_keeps_other_rules_for_the_refusal(self):
        others = ["^/old redirect:/new", "( addheader:A: b", "^/(.*) addheader:A: $1"]
        settings = {"add-header": ["Server: x"], "route": ["^/static/ addheader:Policy: a b", *others]}
        found = [(header.paths.pattern, *header[1:]) for header in uwsgi_settings.take_headers(settings)]
        self.assertEqual(found, [("", "Server", "x"), ("^/static/", "Policy", "a b")])
        self.assertEqual(settings, {"route": others})
