// Calls the JPEG codecs of Pillow, and ends the `longjmp` with which libjpeg reports an error. See `setjmp.h`.
#include "setjmp.h"

typedef int Codec(void *image, void *state, void *buffer, int bytes);
Codec unguarded_decode, unguarded_encode;

static int guarded(Codec *codec, void *image, void *state, void *buffer, int bytes) {
    // A jump leaves the stack pointer too low. A volatile variable gives this function a frame, which restores it.
    volatile int result = codec(image, state, buffer, bytes);

    if (minicloud_is_jumping) {
        minicloud_is_jumping = 0;
        minicloud_has_jumped = 1;
        result = codec(image, state, buffer, bytes);
        minicloud_has_jumped = 0;
    }
    return result;
}

int ImagingJpegDecode(void *image, void *state, void *buffer, int bytes) {
    return guarded(unguarded_decode, image, state, buffer, bytes);
}

int ImagingJpegEncode(void *image, void *state, void *buffer, int bytes) {
    return guarded(unguarded_encode, image, state, buffer, bytes);
}
