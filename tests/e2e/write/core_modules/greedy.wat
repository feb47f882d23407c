;; Uses its memory as the runtime of Go does: everything after its data is its heap, and new pages
;; follow the old ones. It prints its first argument and the end of its data, and traps if anything
;; is not where it belongs.
(module
  (import "wasi_snapshot_preview1" "args_sizes_get" (func $args_sizes (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "args_get" (func $args (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
  (memory (export "memory") 1 4)
  (table funcref (elem $write))
  (data (i32.const 100) " is")
  (data $passive " intact\n")

  (func $expect (param i32 i32)
    (if (i32.ne (local.get 0) (local.get 1)) (then unreachable)))

  (func $fill_heap
    (memory.fill (i32.const 1024) (i32.const 0x55)
      (i32.sub (i32.shl (memory.size) (i32.const 16)) (i32.const 1024))))

  (func $check_heap (local $at i32)
    (local.set $at (i32.const 1024))
    (loop $next
      (call $expect (i32.load (local.get $at)) (i32.const 0x55555555))
      (local.set $at (i32.add (local.get $at) (i32.const 4)))
      (br_if $next (i32.lt_u (local.get $at) (i32.shl (memory.size) (i32.const 16))))))

  ;; The list has an empty buffer first. The result overwrites the list.
  (func $print (param $text i32) (param $length i32)
    (i64.store (i32.const 0) (i64.const 0))
    (i32.store (i32.const 8) (local.get $text))
    (i32.store (i32.const 12) (local.get $length))
    (call $expect (i32.const 0)
      (call_indirect (param i32 i32 i32 i32) (result i32)
        (i32.const 1) (i32.const 0) (i32.const 2) (i32.const 8) (i32.const 0)))
    (call $expect (i32.load (i32.const 8)) (local.get $length)))

  (func (export "_start")
    (drop (call $args_sizes (i32.const 0) (i32.const 4)))
    (call $fill_heap)
    (drop (call $args (i32.const 32) (i32.const 256)))
    (call $print (i32.load (i32.const 36)) (i32.const 4))

    (call $expect (memory.grow (i32.const 3)) (i32.const 1))
    (call $expect (memory.grow (i32.const 1)) (i32.const -1))
    (call $expect (memory.size) (i32.const 4))
    (call $fill_heap)

    (memory.copy (i32.const 200) (i32.const 100) (i32.const 3))
    (memory.init $passive (i32.const 203) (i32.const 0) (i32.const 8))
    (call $print (i32.const 200) (i32.const 11))
    (call $check_heap)))
