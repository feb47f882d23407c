// What the extension of cryptography needs besides libcrypto. See `builder/cryptography.py`.
//
// The memory of the interpreter is saved after the imports, and every instance of every image starts from a copy. A
// generator with a state in that memory would give them all the same keys and nonces. So OpenSSL gets each random byte
// from the node, at the moment when it needs it, and its own generators cannot produce any.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <unistd.h>

// The most that one call of `getentropy` returns.
enum { ENTROPY_BYTES_MAX = 256 };

__attribute__((visibility("default"))) void *PyImport_ImportModule(const char *);

static int random_bytes(unsigned char *buffer, int count) {
    while (count > 0) {
        int part = count < ENTROPY_BYTES_MAX ? count : ENTROPY_BYTES_MAX;
        if (getentropy(buffer, part) != 0) abort();
        buffer += part;
        count -= part;
    }
    return count == 0;
}

static int is_ready(void) { return 1; }

static const RAND_METHOD NODE = {.bytes = random_bytes, .pseudorand = random_bytes, .status = is_ready};

// The linker sends the calls for the output of OpenSSL's generators here. `NODE` leaves none, so this is a safeguard.
int __wrap_EVP_RAND_generate(EVP_RAND_CTX *generator, unsigned char *buffer, size_t count, unsigned strength,
                             int is_resistant, const unsigned char *extra, size_t extra_count) {
    abort();
}

// The extension calls this during its import, for the module that cffi would generate.
void *PyInit__openssl(void) {
    if (RAND_set_rand_method(&NODE) != 1) abort();
    return PyImport_ImportModule("cryptography.hazmat.bindings._openssl");
}

// The crate openssl starts libcrypto through libssl, which is not linked.
int OPENSSL_init_ssl(uint64_t options, const OPENSSL_INIT_SETTINGS *settings) {
    options |= OPENSSL_INIT_LOAD_CRYPTO_STRINGS | OPENSSL_INIT_ADD_ALL_CIPHERS | OPENSSL_INIT_ADD_ALL_DIGESTS;
    return OPENSSL_init_crypto(options, settings);
}
