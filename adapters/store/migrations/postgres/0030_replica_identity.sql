-- PostgreSQL refuses UPDATE and DELETE on a published table that has neither a primary key nor another replica identity.
-- Each of these tables has at most one row.
ALTER TABLE change_ids REPLICA IDENTITY FULL;
ALTER TABLE definition_head REPLICA IDENTITY FULL;
ALTER TABLE _sqlx_retention_start REPLICA IDENTITY FULL;
