"""Works until SIGTERM, and says how it ends."""

import atexit
import signal
import threading

stop = threading.Event()
signal.signal(signal.SIGTERM, lambda number, frame: stop.set())
atexit.register(print, "worker has ended")

print("worker has started")
while not stop.wait(60):
    pass
print("worker is stopping")
