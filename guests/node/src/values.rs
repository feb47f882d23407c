//! Converts between Rust and JavaScript, and adds functions to the object that the scripts get.
use rquickjs::function::{Constructor, IntoJsFunc};
use rquickjs::{Ctx, Error, FromJs, Function, IntoJs, Object, Result, TypedArray, Value};

/// A `Uint8Array` from a script.
pub struct Bytes<'js>(TypedArray<'js, u8>);

/// Becomes a new `Uint8Array`.
pub struct Owned(pub Vec<u8>);

pub struct Functions<'js>(pub Object<'js>);

/// Adds a method of a value in an `Rc` to an object. The method gets the context first. The caller has the lifetime `'js`.
macro_rules! method {
    ($object:ident, $name:literal, $owner:ident.$method:ident($($argument:ident: $type:ty),*)) => {{
        let owner = $owner.clone();
        $object.add($name, move |ctx: Ctx<'js>, $($argument: $type),*| owner.$method(&ctx, $($argument),*))?;
    }};
}
pub(crate) use method;

impl<'js> Functions<'js> {
    pub fn add<P>(&self, name: &str, function: impl IntoJsFunc<'js, P> + 'js) -> Result<()> {
        let function = Function::new(self.0.ctx().clone(), function)?;
        self.0.set(name, function)
    }
}

impl Bytes<'_> {
    /// No script may run while the slice exists.
    #[expect(unsafe_code, reason = "only a script could change or free the array")]
    pub fn get(&self) -> &[u8] {
        unsafe { self.0.as_bytes() }.unwrap_or_default()
    }
}

impl<'js> FromJs<'js> for Bytes<'js> {
    fn from_js(ctx: &Ctx<'js>, value: Value<'js>) -> Result<Self> {
        TypedArray::from_js(ctx, value).map(Bytes)
    }
}

impl<'js> IntoJs<'js> for Owned {
    /// The garbage collector counts only the memory that the engine has allocated, so this makes a copy.
    fn into_js(self, ctx: &Ctx<'js>) -> Result<Value<'js>> {
        TypedArray::<u8>::new_copy(ctx.clone(), self.0).map(TypedArray::into_value)
    }
}

/// Throws an error with a `code`, as in Node.js.
pub fn throw(ctx: &Ctx<'_>, code: &str, message: &str) -> Error {
    let thrown = new_error(ctx, code, message).map(|error| ctx.throw(error.into_value()));
    thrown.unwrap_or_else(|error| error)
}

/// Only the constructor puts the message into the stack trace.
pub fn new_error<'js>(ctx: &Ctx<'js>, code: &str, message: &str) -> Result<Object<'js>> {
    let constructor: Constructor<'js> = ctx.globals().get("Error")?;
    let error: Object<'js> = constructor.construct((message,))?;
    error.set("code", code)?;
    Ok(error)
}
