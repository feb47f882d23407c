(component
  (core module $m
    (memory 1 9) (table 2 funcref) (global $g (mut i32) (i32.const 3))
    (data (i32.const 8) "data") (elem (i32.const 0) $f)
    (func $f (param i32) (result i32) (i32.load (local.get 0)))
    (func (export "run") (result i32)
      (drop (memory.grow (i32.const 2)))
      (drop (table.grow (ref.null func) (i32.const 5)))
      (call_indirect (param i32) (result i32) (global.get $g) (i32.const 0))))
  (core instance $i (instantiate $m))
  (func $run (result (result)) (canon lift (core func $i "run")))
  (instance $r (export "run" (func $run)))
  (export "wasi:cli/run@0.2.0" (instance $r)))
