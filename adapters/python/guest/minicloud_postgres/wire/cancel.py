"""Asks the server to cancel the command of another connection."""

from select import POLLIN

from . import WireError, messages
from .startup import Startup, reason
from .transport import Steps, Transport

TIMEOUT_SECONDS = 30


class Cancellation:
    def __init__(self, startup: Startup) -> None:
        self.family, self.address, self.name = startup.family, startup.address, startup.server.name
        self.key, self.uses_tls = startup.cancel_key, startup.transport.is_encrypted
        self.trust, self.transport = startup.trust, Transport()

    def steps(self) -> Steps:
        try:
            yield from self.transport.connect(self.family, self.address)
            if self.uses_tls:
                if not (yield from self.transport.request_tls()):
                    raise WireError("server does not support SSL, but SSL was required")
                yield from self.transport.start_tls(self.name, self.trust)
            yield from self.transport.send(messages.cancel(self.key))
            yield from self.await_end()
        except OSError as error:
            raise WireError(f'connection to server at "{self.name}" failed: {reason(error)}') from None
        finally:
            self.transport.close()

    def await_end(self) -> Steps:
        """The server closes the connection when it has acted. Until then, the request could hit a later command."""
        while True:
            yield POLLIN
            try:
                self.transport.receive()
            except WireError:
                return

    def run(self) -> None:
        self.transport.run(self.steps(), TIMEOUT_SECONDS)
