"""Creates files with modes in the folder of the first argument."""

import os
import pathlib
import sys

os.chdir(sys.argv[1])
os.close(os.open("key", os.O_WRONLY | os.O_CREAT, 0o600))
os.mkdir("folder", 0o700)
pathlib.Path("changed").write_text("")
os.chmod("changed", 0o640)
os.umask(0o077)
pathlib.Path("masked").write_text("")
