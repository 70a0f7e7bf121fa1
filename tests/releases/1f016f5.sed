# Adapts this release's tests of hidden modules and inner crates, which promise nothing.
s/is_product_alert: true, per_product: true/scope: symphony_model::alert::Scope::Product/
