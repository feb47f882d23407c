//! Bindings that are generated from `wit/`.

wit_bindgen_rust_macro::generate!({
    path: "../../../wit",
    inline: "
        package test:guest;
        world imports {
            import wasi:keyvalue/store@0.2.0-draft2;
        }",
    world: "test:guest/imports",
    runtime_path: "wasip3::wit_bindgen::rt",
    generate_all,
});
