//! `wasi:tls` of both versions. wasmtime implements the interfaces, with the task's client as its provider.
use std::sync::Arc;

use futures::future::BoxFuture;
use wasmtime::component::Linker;
use wasmtime_wasi_tls::{
    Error, TlsProvider, TlsStream, TlsTransport, WasiTlsCtx, WasiTlsCtxBuilder, p2, p3,
};

use super::TlsClient;
use super::guest_stream::GuestStream;
use crate::guest::store::GuestState;

pub fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    if linker.engine().get_concurrency_support() {
        p3::add_to_linker(linker)?;
    }
    p2::add_to_linker(linker, p2::LinkOptions::default().tls(true))
}

/// The state of `wasi:tls` in one instance. Most instances never use it, so it allocates on demand.
pub struct WasiTls {
    client: Arc<TlsClient>,
    context: Option<WasiTlsCtx>,
}

impl WasiTls {
    pub fn new(client: Arc<TlsClient>) -> WasiTls {
        WasiTls {
            client,
            context: None,
        }
    }

    pub fn context(&mut self) -> &mut WasiTlsCtx {
        self.context.get_or_insert_with(|| {
            let provider = Box::new(Provider(self.client.clone()));
            WasiTlsCtxBuilder::new().provider(provider).build()
        })
    }
}

struct Provider(Arc<TlsClient>);

impl TlsProvider for Provider {
    fn connect(
        &self,
        server_name: String,
        transport: Box<dyn TlsTransport>,
    ) -> BoxFuture<'static, Result<Box<dyn TlsStream>, Error>> {
        let client = self.0.clone();
        Box::pin(self.0.net.buffers().charge_future(async move {
            let stream = client.connect(&server_name, transport).await?;
            Ok(Box::new(GuestStream::new(stream, client)) as Box<dyn TlsStream>)
        }))
    }
}
