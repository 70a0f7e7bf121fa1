use super::*;

#[test]
fn each_order_puts_products_without_its_value_last() {
    let products =
        [("a", &[][..]), ("b", &["€200", "€150"]), ("c", &["€9", "€9", "€8"]), ("d", &["$20"]), ("e", &["€99"])];
    let views = products.map(|(shop, pages)| {
        let mut rug = Tracked::with_target("€100");
        rug.reported(pages);
        rug.view_at(shop, rug.now_ms)
    });
    for (order, expected) in [
        (Order::Shop, "abcde"),
        (Order::Price, "cebda"),
        (Order::PriceDescending, "becda"),
        (Order::Change, "bcade"),
        (Order::Target, "cebad"),
        (Order::Changed, "cbade"),
    ] {
        let mut views = views.clone();
        order.sort(&mut views);
        assert_eq!(views.map(|view| view.name).concat(), expected, "{order:?}");
        assert_eq!(serde_json::from_value::<Order>(json!(order.name())).unwrap(), order);
    }
}
