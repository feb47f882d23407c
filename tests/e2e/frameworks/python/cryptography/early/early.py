"""A dependency that makes keys during the build. OpenSSL would seed its generators for them, inside the snapshot."""

from cryptography.hazmat.primitives.asymmetric import rsa

KEY = rsa.generate_private_key(65537, 2048)
