<?xml version="1.0"?>
<?mso-application progid="Excel.Sheet"?>
<Workbook xmlns="urn:schemas-microsoft-com:office:spreadsheet" xmlns:ss="urn:schemas-microsoft-com:office:spreadsheet">
<Styles>
<Style ss:ID="euro"><NumberFormat ss:Format="Euro Currency"/></Style>
<Style ss:ID="struck" ss:Parent="euro"><Font ss:StrikeThrough="1"/></Style>
</Styles>
<Worksheet ss:Name="Old">
<Table>
<Row><Cell><Data ss:Type="String">SKU</Data></Cell><Cell><Data ss:Type="String">Price EUR</Data></Cell></Row>
<Row><Cell><Data ss:Type="String">S1</Data></Cell><Cell><Data ss:Type="Number">5</Data></Cell></Row>
</Table>
<WorksheetOptions><Visible>SheetHidden</Visible></WorksheetOptions>
</Worksheet>
<Worksheet ss:Name="Prices">
<Table>
<Column ss:Index="3" ss:Hidden="1"/><Column ss:StyleID="euro"/>
<Row><Cell><Data ss:Type="String">SKU</Data></Cell><Cell ss:Index="3"><Data ss:Type="String">Price</Data></Cell><Cell><Data ss:Type="String">Price 2027</Data></Cell></Row>
<Row><Cell ss:MergeAcross="1"><Data ss:Type="String">S1</Data></Cell><Cell><Data ss:Type="Number">1001</Data></Cell><Cell><Data ss:Type="Number">16.5917</Data></Cell></Row>
<Row><Cell><Data ss:Type="String">S2</Data></Cell><Cell ss:Index="4"><ss:Data ss:Type="String"><S>180</S><Font> 150 €</Font></ss:Data></Cell></Row>
<Row><Cell><Data ss:Type="String">S3</Data></Cell><Cell ss:Index="4" ss:StyleID="struck"><Data ss:Type="Number">99</Data></Cell></Row>
<Row><Cell><Data ss:Type="String">S4</Data></Cell><Cell ss:Index="4" ss:MergeDown="1"><Data ss:Type="Number">7.5</Data></Cell></Row>
<Row><Cell><Data ss:Type="String">S5</Data></Cell></Row>
<Row ss:Hidden="1"><Cell><Data ss:Type="String">S6</Data></Cell><Cell ss:Index="4"><Data ss:Type="Number">3</Data></Cell></Row>
<Row><Cell><Data ss:Type="String">S7</Data><Comment><Data>A comment</Data></Comment></Cell><Cell ss:Index="4" ss:Formula="=R5C*2"><Data ss:Type="Number">15</Data></Cell></Row>
</Table>
</Worksheet>
</Workbook>
