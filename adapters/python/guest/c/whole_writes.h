// Pillow expects `write` to write everything to a file, as on Linux. In WASI it writes less, which would cut off images.
#pragma once

#include <unistd.h>

static inline ssize_t write_all(int file, const void *data, size_t size) {
    for (size_t done = 0; done < size;) {
        ssize_t count = write(file, (const char *)data + done, size - done);
        if (count < 0) {
            return count;
        }
        done += count;
    }
    return size;
}

#define write(file, data, size) write_all(file, data, size)
