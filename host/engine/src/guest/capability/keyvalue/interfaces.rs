//! Links both drafts of `wasi:keyvalue`: `wit/deps/keyvalue.wit` and `wit/deps/keyvalue-draft2.wit`.
//!
//! The drafts share the code of the functions that are equal, which keeps the binary small. The handle of a
//! bucket represents its index. A guest cannot forge it.
use wasmtime::StoreContextMut;
use wasmtime::component::{
    ComponentType, Lift, Linker, LinkerInstance, Lower, Resource, ResourceType,
};
use wasmtime_wasi::WasiView;

use super::Failure;
use super::bucket::{Bucket, Swap, Value};
use crate::guest::store::GuestState;

const STORE: &str = "wasi:keyvalue/store@0.2.0-draft";
const ATOMICS: &str = "wasi:keyvalue/atomics@0.2.0-draft";
const BATCH: &str = "wasi:keyvalue/batch@0.2.0-draft";
const STORE_2: &str = "wasi:keyvalue/store@0.2.0-draft2";
const ATOMICS_2: &str = "wasi:keyvalue/atomics@0.2.0-draft2";
const BATCH_2: &str = "wasi:keyvalue/batch@0.2.0-draft2";

type Interface<'a> = LinkerInstance<'a, GuestState>;
type Store<'a> = StoreContextMut<'a, GuestState>;

#[derive(ComponentType, Lower)]
#[component(variant)]
enum Error {
    #[component(name = "no-such-store")]
    NoSuchStore,
    #[component(name = "access-denied")]
    AccessDenied,
    #[component(name = "other")]
    Other(String),
}

#[derive(ComponentType, Lower)]
#[component(record)]
struct KeyResponse<C> {
    keys: Vec<String>,
    cursor: Option<C>,
}

/// A compare-and-swap operation.
struct Cas {
    bucket_index: u32,
    key: String,
    value: Value,
}

#[derive(ComponentType, Lower)]
#[component(variant)]
enum CasError {
    #[component(name = "store-error")]
    StoreError(Error),
    #[component(name = "cas-failed")]
    CasFailed(Resource<Cas>),
}

pub(crate) fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    add_draft(linker)?;
    add_draft_2(linker)
}

fn add_draft(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    let store = &mut linker.instance(STORE)?;
    add_common_store(store)?;
    unary(
        store,
        "[method]bucket.list-keys",
        |bucket, cursor| async move {
            let (keys, cursor) = bucket.list_keys(cursor).await?;
            Ok(KeyResponse { keys, cursor })
        },
    )?;

    let atomics = &mut linker.instance(ATOMICS)?;
    keyed(atomics, "increment", |bucket, key, delta: u64| async move {
        let delta = i64::try_from(delta).map_err(|_| Failure::OutOfRange)?;
        let sum = bucket.increment(&key, delta).await?;
        u64::try_from(sum).map_err(|_| Failure::OutOfRange)
    })?;

    let batch = &mut linker.instance(BATCH)?;
    add_common_batch(batch)?;
    unary(batch, "get-many", |bucket, keys: Vec<String>| async move {
        let values = bucket.get_many(&keys).await?;
        let pairs = keys.into_iter().zip(values);
        Ok(Vec::from_iter(
            pairs.map(|(key, value)| Some((key, value?))),
        ))
    })
}

fn add_draft_2(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    let store = &mut linker.instance(STORE_2)?;
    add_common_store(store)?;
    unary(
        store,
        "[method]bucket.list-keys",
        |bucket, cursor: Option<String>| async move {
            let cursor = cursor.map(|text| text.parse()).transpose();
            let cursor = cursor.map_err(|_| Failure::InvalidCursor)?;
            let (keys, cursor) = bucket.list_keys(cursor).await?;
            let cursor = cursor.map(|number| number.to_string());
            Ok(KeyResponse { keys, cursor })
        },
    )?;

    let atomics = &mut linker.instance(ATOMICS_2)?;
    add_cas(atomics)?;
    keyed(atomics, "increment", |bucket, key, delta| async move {
        bucket.increment(&key, delta).await
    })?;

    let batch = &mut linker.instance(BATCH_2)?;
    add_common_batch(batch)?;
    unary(batch, "get-many", |bucket, keys: Vec<String>| async move {
        let values = bucket.get_many(&keys).await?;
        Ok(Vec::from_iter(keys.into_iter().zip(values)))
    })
}

fn add_common_store(store: &mut Interface) -> wasmtime::Result<()> {
    store.resource("bucket", ResourceType::host::<Bucket>(), |_, _| Ok(()))?;
    store.func_wrap("open", |store, (name,): (String,)| {
        let task = store.data().task();
        let index = task.buckets.find(task, &name).ok_or(Error::NoSuchStore);
        Ok((index.map(Resource::<Bucket>::new_own),))
    })?;

    unary(
        store,
        "[method]bucket.get",
        |bucket, key: String| async move { bucket.get(&key).await },
    )?;
    keyed(
        store,
        "[method]bucket.set",
        |bucket, key, value: Vec<u8>| async move { bucket.set(&key, &value).await },
    )?;
    unary(store, "[method]bucket.delete", |bucket, key| async move {
        bucket.delete_many(&[key]).await
    })?;
    unary(
        store,
        "[method]bucket.exists",
        |bucket, key: String| async move { bucket.exists(&key).await },
    )
}

fn add_common_batch(batch: &mut Interface) -> wasmtime::Result<()> {
    unary(batch, "set-many", |bucket, pairs: Vec<_>| async move {
        bucket.set_many(&pairs).await
    })?;
    unary(batch, "delete-many", |bucket, keys: Vec<_>| async move {
        bucket.delete_many(&keys).await
    })
}

fn add_cas(atomics: &mut Interface) -> wasmtime::Result<()> {
    atomics.resource("cas", ResourceType::host::<Cas>(), |mut store, rep| {
        let handle = Resource::<Cas>::new_own(rep);
        store.data_mut().ctx().table.delete(handle)?;
        Ok(())
    })?;
    atomics.func_wrap("[method]cas.current", |mut store, (handle,)| {
        let cas: &Cas = store.data_mut().ctx().table.get(&handle)?;
        Ok((Ok::<_, Error>(cas.value.clone()),))
    })?;

    atomics.func_wrap_async("[static]cas.new", |store, (handle, key)| {
        Box::new(async move { Ok((new_cas(store, handle, key).await?,)) })
    })?;
    atomics.func_wrap_async("swap", |store, (handle, value)| {
        Box::new(async move { Ok((swap(store, handle, value).await?,)) })
    })
}

async fn new_cas(
    mut store: Store<'_>,
    handle: Resource<Bucket>,
    key: String,
) -> wasmtime::Result<Result<Resource<Cas>, Error>> {
    let bucket = bucket(&store, handle.rep());
    let value = match bucket.get(&key).await {
        Ok(value) => value,
        Err(failure) => return Ok(Err(failure.into())),
    };

    let cas = Cas {
        bucket_index: bucket.index,
        key,
        value,
    };
    Ok(Ok(store.data_mut().ctx().table.push(cas)?))
}

async fn swap(
    mut store: Store<'_>,
    handle: Resource<Cas>,
    value: Vec<u8>,
) -> wasmtime::Result<Result<(), CasError>> {
    let cas = store.data_mut().ctx().table.delete(handle)?;
    let bucket = bucket(&store, cas.bucket_index);

    Ok(match bucket.swap(&cas.key, &cas.value, &value).await {
        Ok(Swap::Done) => Ok(()),
        Ok(Swap::Conflict(value)) => {
            let handle = store.data_mut().ctx().table.push(Cas { value, ..cas })?;
            Err(CasError::CasFailed(handle))
        }
        Err(failure) => Err(CasError::StoreError(failure.into())),
    })
}

/// Links a function that takes a bucket and one more argument.
fn unary<A, T, F>(
    interface: &mut Interface,
    name: &str,
    function: fn(Bucket, A) -> F,
) -> wasmtime::Result<()>
where
    A: Lift + 'static,
    T: Lower + 'static,
    F: Future<Output = Result<T, Failure>> + Send + 'static,
{
    interface.func_wrap_async(
        name,
        move |store, (handle, argument): (Resource<Bucket>, A)| {
            let call = function(bucket(&store, handle.rep()), argument);
            Box::new(async move { Ok((call.await.map_err(Error::from),)) })
        },
    )
}

/// Links a function that takes a bucket, a key and one more argument.
fn keyed<A, T, F>(
    interface: &mut Interface,
    name: &str,
    function: fn(Bucket, String, A) -> F,
) -> wasmtime::Result<()>
where
    A: Lift + 'static,
    T: Lower + 'static,
    F: Future<Output = Result<T, Failure>> + Send + 'static,
{
    interface.func_wrap_async(
        name,
        move |store, (handle, key, argument): (Resource<Bucket>, String, A)| {
            let call = function(bucket(&store, handle.rep()), key, argument);
            Box::new(async move { Ok((call.await.map_err(Error::from),)) })
        },
    )
}

fn bucket(store: &Store, index: u32) -> Bucket {
    let task = store.data().task().clone();
    Bucket { task, index }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Error {
        if let Failure::Server(text) = &failure
            && let Some(("NOAUTH" | "WRONGPASS" | "NOPERM", _)) = text.split_once(' ')
        {
            return Error::AccessDenied;
        }
        Error::Other(failure.to_string())
    }
}
