-- Sent mails are counted often, and a scan would read their texts.
CREATE INDEX mails_sent ON mails (id) WHERE state = 'sent';
