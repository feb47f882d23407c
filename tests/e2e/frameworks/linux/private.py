"""Creates files with modes in the folder of the first argument."""

import os
import pathlib
import shutil
import sys

os.chdir(sys.argv[1])
os.close(os.open("key", os.O_WRONLY | os.O_CREAT, 0o600))
os.mkdir("folder", 0o700)
pathlib.Path("changed").write_text("")
os.chmod("changed", 0o640)
os.chmod("changed", os.stat("changed").st_mode | 0o100)
shutil.copy("key", "copy")
shutil.copy("key", "folder")
shutil.copytree("folder", "tree")
print([(entry.name, oct(entry.stat().st_mode)) for entry in sorted(os.scandir("tree"), key=str)])
print(oct(os.umask(0o077)), oct(os.fstat(os.open("key", os.O_RDONLY)).st_mode), oct(os.lstat("tree").st_mode))
pathlib.Path("masked").write_text("")
