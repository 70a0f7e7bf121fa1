<?xml version="1.0" encoding="UTF-8"?>
<rss version="2.0" xmlns:g="http://base.google.com/ns/1.0">
  <channel>
    <title>Acme</title>
    <link>https://acme.example/</link>
    <item>
      <g:id>A1</g:id>
      <title>Säge &amp; Bügel</title>
      <description><![CDATA[<p>Sharp</p>]]></description>
      <g:shipping><g:country>DE</g:country><g:service>Parcel</g:service><g:price>4.90 EUR</g:price></g:shipping>
      <g:shipping><g:country>AT</g:country><g:service>Parcel</g:service><g:price>9.90 EUR</g:price></g:shipping>
      <g:price>12.50 EUR</g:price>
      <g:availability>in stock</g:availability>
      <g:mpn>M-7</g:mpn>
    </item>
    <item>
      <g:price>1299.00 EUR</g:price>
      <g:id>A2</g:id>
      <title>Bench</title>
      <g:availability>out of stock</g:availability>
    </item>
  </channel>
</rss>
