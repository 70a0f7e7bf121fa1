-- SQLite gets an index here, so that lists need not read the pages of long histories. PostgreSQL keeps those apart by itself.
SELECT 1;
