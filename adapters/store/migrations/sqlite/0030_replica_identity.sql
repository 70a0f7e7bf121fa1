-- Only PostgreSQL has replica identities. This keeps the versions of both schemas equal.
SELECT 1;
