-- PostgreSQL adds the id to `changes_by_item` here. In SQLite, each index ends with the id anyway.
SELECT 1;
