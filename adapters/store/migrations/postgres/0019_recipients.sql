-- The addresses for which the server has accepted a mail that others still lack, one on each line.
ALTER TABLE mails ADD COLUMN accepted_for TEXT;
