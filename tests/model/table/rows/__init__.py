"""The rows, in the order in which a column plays them."""
from table.rows import apps, data
from table.rows.row import ROWS

__all__ = ["ROWS", "apps", "data"]
