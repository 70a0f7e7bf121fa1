<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE yml_catalog SYSTEM "shops.dtd">
<yml_catalog date="2026-05-12 10:00">
  <shop>
    <name>Acme</name>
    <currencies><currency id="RUR" rate="1"/><currency id="USD" rate="90"/></currencies>
    <categories><category id="1">Пилы</category><category id="2">Столы</category><category id="3">Стулья</category></categories>
    <delivery-options><option cost="300" days="1"/></delivery-options>
    <offers>
      <offer id="A1" available="true">
        <oldprice>1500</oldprice><price>1.125</price><currencyId>RUR</currencyId><name>Пила</name>
        <delivery-options><option cost="200" days="1"/><option cost="500" days="0"/></delivery-options>
        <param name="Цвет">синий</param><param name="Вес" unit="кг">2</param>
      </offer>
      <offer id="A2" available="false"><price>990</price><currencyId>RUR</currencyId><name>Стол</name></offer>
    </offers>
  </shop>
</yml_catalog>
