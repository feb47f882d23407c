// `setjmp` and `longjmp` for a function that starts with `if (setjmp(...))`. See `builder/jumps.py`.
//
// After a jump, the caller of the library calls that function again, and `setjmp` is then true.
#pragma once

typedef int jmp_buf[1];

extern int minicloud_is_jumping, minicloud_has_jumped;
void minicloud_jump(void);

#define setjmp(buffer) minicloud_has_jumped
#define longjmp(buffer, value) minicloud_jump()
