//! `wasi:tls` of both versions. wasmtime implements the interfaces, with the task's client as its provider.
use std::sync::{Arc, OnceLock};

use futures::future::BoxFuture;
use parking_lot::Mutex;
use rustls::ClientConfig;
use wasmtime::component::Linker;
use wasmtime_wasi_tls::{
    Error, TlsProvider, TlsStream, TlsTransport, WasiTlsCtx, WasiTlsCtxBuilder, p2, p3,
};

use super::TlsClient;
use super::guest_stream::GuestStream;
use crate::guest::store::GuestState;

pub(crate) fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    if linker.engine().get_concurrency_support() {
        p3::add_to_linker(linker)?;
    }
    super::trust::add_to_linker(linker)?;
    p2::add_to_linker(linker, p2::LinkOptions::default().tls(true))
}

/// The state of `wasi:tls` in one instance. Most instances never use it, so it allocates on demand.
pub struct WasiTls {
    client: Arc<TlsClient>,
    context: Option<WasiTlsCtx>,
    own_config: OnceLock<Arc<OwnConfig>>,
}

/// What the guest has put in place of the configuration of its task.
type OwnConfig = Mutex<Option<Arc<ClientConfig>>>;

impl WasiTls {
    pub fn new(client: Arc<TlsClient>) -> WasiTls {
        WasiTls {
            client,
            context: None,
            own_config: OnceLock::new(),
        }
    }

    pub(super) fn replace_config(&self, config: Option<Arc<ClientConfig>>) {
        *self.own_config.get_or_init(Arc::default).lock() = config;
    }

    pub fn context(&mut self) -> &mut WasiTlsCtx {
        self.context.get_or_insert_with(|| {
            let own_config = self.own_config.get_or_init(Arc::default).clone();
            let provider = Box::new(Provider(self.client.clone(), own_config));
            WasiTlsCtxBuilder::new().provider(provider).build()
        })
    }
}

struct Provider(Arc<TlsClient>, Arc<OwnConfig>);

impl TlsProvider for Provider {
    fn connect(
        &self,
        server_name: String,
        transport: Box<dyn TlsTransport>,
    ) -> BoxFuture<'static, Result<Box<dyn TlsStream>, Error>> {
        let (client, own_config) = (self.0.clone(), self.1.lock().clone());
        Box::pin(self.0.net.buffers().charge_future(async move {
            let stream = match own_config {
                Some(config) => {
                    client
                        .handshake(config, &server_name, transport, &[])
                        .await?
                }
                None => client.connect(&server_name, transport).await?,
            };
            Ok(Box::new(GuestStream::new(stream, client)) as Box<dyn TlsStream>)
        }))
    }
}
