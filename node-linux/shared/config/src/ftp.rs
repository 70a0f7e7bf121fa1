//! Settings of the FTP client and the FTP server, from the configuration.

use symphony_adapters::{
    ftp::{FtpAddress, FtpSettings, Security},
    ftp_server::FtpServerSettings,
    tls::Tls,
};

use crate::{Ftp, FtpServer, FtpTls};

/// Returns the settings of the client.
pub fn ftp_client(ftp: &Ftp, tls: &Tls) -> FtpSettings {
    FtpSettings {
        address: ftp.address.clone(),
        user: ftp.user.clone(),
        password: ftp.password.expose().to_owned(),
        security: match ftp.tls {
            FtpTls::None if !FtpAddress::new(&ftp.address).is_implicit => Security::Plain,
            FtpTls::None | FtpTls::Required => Security::Explicit(tls.client()),
        },
        timeout: FtpSettings::TIMEOUT,
    }
}

/// Returns the settings of the server.
pub fn ftp_server(settings: &FtpServer) -> FtpServerSettings {
    FtpServerSettings {
        listen: settings.listen,
        root: settings.root.clone(),
        user: settings.user.clone(),
        password: settings.password.expose().to_owned(),
        passive_ports: settings.passive_port_min..=settings.passive_port_max,
        idle_timeout: FtpServerSettings::IDLE_TIMEOUT,
    }
}
