// A file of its own, so that `longjmp` stays a call, which a check follows.
#include "setjmp.h"

int minicloud_is_jumping, minicloud_has_jumped;

void minicloud_jump(void) {
    minicloud_is_jumping = 1;
}
