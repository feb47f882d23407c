"""Adds 40 to the number in /data/count, with the lock of Django."""

import time

from django.core.files import locks

for _ in range(40):
    with open("/data/count", "r+") as file:
        locks.lock(file, locks.LOCK_EX)
        count = int(file.read()) + 1
        time.sleep(0.02)
        file.seek(0)
        file.write(f"{count:04}")
