//! Bindings that are generated from `wit/`.

wit_bindgen_rust_macro::generate!({
    path: "../../../wit",
    inline: "
        package test:guest;
        world imports {
            import wasi:keyvalue/atomics@0.2.0-draft;
            import wasi:keyvalue/batch@0.2.0-draft;
            import wasi:keyvalue/atomics@0.2.0-draft2;
            import wasi:keyvalue/batch@0.2.0-draft2;
            import wasi:logging/logging@0.1.0-draft;
        }",
    world: "test:guest/imports",
    runtime_path: "wasip3::wit_bindgen::rt",
    generate_all,
});
