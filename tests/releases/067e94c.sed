# Empties a private function that needs lettre's own TLS, which today's workspace does not build.
/^fn parameters(host: &str, .*TlsParameters/,/^}/{s/Certificate::from_der(authority.to_vec())?/unimplemented!()/;s/builder.build()/unimplemented!()/}
