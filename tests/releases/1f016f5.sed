# Adapts this release's tests of hidden modules and inner crates, which promise nothing.
s/is_product_alert: true, per_product: true/scope: symphony_model::alert::Scope::Product/
s/broken_or_overdue_sites(&\[&site\])/suspect_sites(\&[\&site], 0)/
/ProductResult {/s/named_variant: None }/named_variant: None, ..ProductResult::default() }/
s/store_read_items(&token, &batch, &readings, &HashMap::new(),/store_items(\&token, \&batch,/
s/let readings = batch\[1\.\.\]/let _: HashMap<_, _> = batch[1..]/
s/site, sites, rules, word })/site, products: symphony_store::Products { sites, rules, word } })/
s/ && store.sites_with_held_alerts().await.unwrap().contains("shop")//
# Empties a private function that needs lettre's own TLS, which today's workspace does not build.
/^fn parameters(host: &str, .*TlsParameters/,/^}/{s/Certificate::from_der(authority.to_vec())?/unimplemented!()/;s/builder.build()/unimplemented!()/}
