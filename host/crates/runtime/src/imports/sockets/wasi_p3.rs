//! Socket creation for WASI 0.3. A component without a grant gets no socket, because each uses a
//! file descriptor of the host.

use super::{is_tcp_granted, refused, udp};
use crate::imports::{HasCallState, StoreData};
use wasmtime::StoreContextMut;
use wasmtime::component::{Linker, Resource};
use wasmtime_wasi::p3::bindings::sockets::types::{
    ErrorCode, HostTcpSocket, HostUdpSocket, IpAddressFamily, TcpSocket, UdpSocket,
};
use wasmtime_wasi::p3::sockets::SocketResult;
use wasmtime_wasi::sockets::WasiSocketsView;

/// The name used by wasmtime's bindings. It matches imports of any 0.3 version.
const TYPES: &str = "wasi:sockets/types@0.3.0";

/// The result of socket creation, as the guest sees it.
type CreateResult<T> = wasmtime::Result<(Result<Resource<T>, ErrorCode>,)>;

fn told<T>(created: SocketResult<Resource<T>>) -> CreateResult<T> {
    Ok((match created {
        Ok(socket) => Ok(socket),
        Err(error) => Err(error.downcast()?),
    },))
}

fn tcp(
    mut store: StoreContextMut<'_, StoreData>,
    (family,): (IpAddressFamily,),
) -> CreateResult<TcpSocket> {
    let state = store.data_mut().state_mut();
    if !is_tcp_granted(&state.service) {
        refused(&state.service, "a TCP socket", Some("tcp:HOST:PORT"));
        return Ok((Err(ErrorCode::AccessDenied),));
    }
    told(HostTcpSocket::create(&mut state.sockets(), family))
}

/// Overrides wasmtime's functions, which must already be in the linker.
///
/// # Errors
/// Fails only on a host bug: the names are not functions of an interface.
pub(super) fn add_to_linker(linker: &mut Linker<StoreData>) -> wasmtime::Result<()> {
    let mut types = linker.instance(TYPES)?;
    types.func_wrap("[static]tcp-socket.create", tcp)?;
    types.func_wrap_async(
        "[static]udp-socket.create",
        |mut store, (family,): (IpAddressFamily,)| {
            Box::new(async move {
                let state = store.data_mut().state_mut();
                if !udp::is_granted(&state.service) {
                    refused(&state.service, "a UDP socket", Some("udp:HOST:PORT"));
                    return Ok((Err(ErrorCode::AccessDenied),));
                }
                let created = HostUdpSocket::create(&mut state.sockets(), family).await;
                told::<UdpSocket>(created)
            })
        },
    )
}
