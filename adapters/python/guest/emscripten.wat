;; The functions of Emscripten that the C library of WASI lacks, or has with other arguments.
;; `builder/emscripten.py` makes converted libraries call these.
(module
  (@dylink.0 (mem-info))
  (import "env" "memory" (memory 1))
  (import "env" "clock_gettime" (func $time (param i32 i32) (result i32)))
  (import "GOT.mem" "_CLOCK_REALTIME" (global $realtime (mut i32)))
  (import "GOT.mem" "_CLOCK_MONOTONIC" (global $monotonic (mut i32)))

  ;; A clock is a number in Emscripten, and an address in WASI.
  (func (export "emscripten.clock_gettime") (param $clock i32) (param $result i32) (result i32)
    (if (i32.gt_u (local.get $clock) (i32.const 1)) (then unreachable))
    (call $time (select (global.get $monotonic) (global.get $realtime) (local.get $clock)) (local.get $result)))

  ;; Without threads, nobody waits for a condition.
  (func (export "emscripten.pthread_condattr_setclock") (param i32 i32) (result i32)
    (i32.const 0))

  ;; Rust asks only for _SC_NPROCESSORS_ONLN.
  (func (export "emscripten.sysconf") (param $name i32) (result i32)
    (if (i32.ne (local.get $name) (i32.const 84)) (then unreachable))
    (i32.const 1))

  ;; The compiler calls these for numbers of 128 bits. Each comes as its low and its high half.
  (func (export "emscripten.__multi3")
    (param $result i32) (param $a i64) (param $a_high i64) (param $b i64) (param $b_high i64)
    (local $a0 i64) (local $a1 i64) (local $b0 i64) (local $b1 i64) (local $left i64) (local $right i64)
    (local.set $a0 (i64.and (local.get $a) (i64.const 0xffffffff)))
    (local.set $b0 (i64.and (local.get $b) (i64.const 0xffffffff)))
    (local.set $a1 (i64.shr_u (local.get $a) (i64.const 32)))
    (local.set $b1 (i64.shr_u (local.get $b) (i64.const 32)))
    (local.set $left (i64.add (i64.mul (local.get $a1) (local.get $b0))
      (i64.shr_u (i64.mul (local.get $a0) (local.get $b0)) (i64.const 32))))
    (local.set $right (i64.add (i64.mul (local.get $a0) (local.get $b1))
      (i64.and (local.get $left) (i64.const 0xffffffff))))

    (i64.store (local.get $result) (i64.mul (local.get $a) (local.get $b)))
    (i64.store offset=8 (local.get $result) (i64.add
      (i64.add (i64.mul (local.get $a1) (local.get $b1))
        (i64.add (i64.shr_u (local.get $left) (i64.const 32)) (i64.shr_u (local.get $right) (i64.const 32))))
      (i64.add (i64.mul (local.get $a) (local.get $b_high)) (i64.mul (local.get $a_high) (local.get $b))))))

  (func (export "emscripten.__lshrti3") (param $result i32) (param $low i64) (param $high i64) (param $count i32)
    (local $bits i64)
    (if (i32.ge_u (local.get $count) (i32.const 64))
      (then (local.set $low (local.get $high)) (local.set $high (i64.const 0))))
    ;; A shift takes its count modulo 64, so one by 64 needs two steps.
    (local.set $bits (i64.extend_i32_u (local.get $count)))
    (i64.store (local.get $result) (i64.or (i64.shr_u (local.get $low) (local.get $bits))
      (i64.shl (i64.shl (local.get $high) (i64.const 1)) (i64.sub (i64.const 63) (local.get $bits)))))
    (i64.store offset=8 (local.get $result) (i64.shr_u (local.get $high) (local.get $bits))))

  ;; A panic ends the instance.
  (func $rust_panic (export "emscripten._Unwind_RaiseException") (param i32) (result i32)
    unreachable)
  (func (export "emscripten._Unwind_DeleteException") (param i32)
    unreachable))
