-- Without the id in the index, each page of an item's changes reads and sorts the item's whole history.
DROP INDEX changes_by_item;
CREATE INDEX changes_by_item ON changes_packed (item_id, id);
