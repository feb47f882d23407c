"""Builds a Python project into a component and a folder of files. `minicloud build` runs this script.

The component is a snapshot of the interpreter with the adapter and the dependencies. It does not depend on the
project's own files, so an edit to them only updates the folder.
"""

import argparse
import sys
from pathlib import Path

PYTHON_MIN = (3, 10)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--project", type=Path, required=True, help="the folder of the application")
    parser.add_argument("--tools", type=Path, required=True, help="the folder with the packages of tools.txt")
    parser.add_argument("--work", type=Path, required=True, help="receives component.wasm, files/ and report.json")
    parser.add_argument("--app", metavar="MODULE:NAME", help="the WSGI or ASGI application")
    parser.add_argument("--skip", metavar="NAME", action="append", default=[], help="leaves a package out")
    parser.add_argument("--check", action="store_true", help="only installs the wheels and writes the report")
    parser.add_argument("--installs", metavar="FILE", type=Path, help="the installations of a Dockerfile, as JSON")
    options = parser.parse_args()

    if sys.version_info[:2] < PYTHON_MIN:
        print(f"Python {sys.version.split()[0]} is too old for this build: install 3.10 or later", file=sys.stderr)
        return 1

    sys.path.insert(1, str(options.tools.resolve()))
    from builder import pipeline
    from builder.errors import BuildError

    try:
        project, tools, work = (folder.resolve() for folder in (options.project, options.tools, options.work))
        pipeline.build(pipeline.Job(project, tools, work, options.app, options.skip, options.installs, options.check))
    except (BuildError, OSError) as error:
        print(error, file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
