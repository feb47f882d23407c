"""A client for version 3.0 of the protocol of PostgreSQL, with the behaviour that the manual of libpq describes."""

# The release of libpq whose functions and connection options this package follows.
LIBPQ_VERSION = 170000


class WireError(Exception):
    """A failure in the client or the connection. The server's errors are results instead."""
