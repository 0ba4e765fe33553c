"""The kinds of sequence. The variants other than "plain" wait for minutes, so only --long runs them."""
from dataclasses import dataclass, field

# The operations that may follow a fault before it is repaired.
DURING_OUTAGE = {"rename_service": 6, "rollback": 6, "restore_app": 6, "set_variable": 1, "share_or_unshare": 2,
                 "restart_node": 2, "stop": 1, "destroy": 1, "wait": 2}
COMMON = {"deploy_project": 3, "deploy_image": 4, "deploy_directory": 4, "edit_image": 1, "rename_service": 1,
          "set_secret": 1, "write_file": 3, "rollback": 1, "back_up": 3, "restore_app": 1, "share_or_unshare": 2,
          "start": 10, "restart_node": 1}


@dataclass
class Variant:
    weights: dict = field(default_factory=dict)  # empty: each operation has its own weight
    hosts: int = 1
    edge_holds_keys: bool = False
    has_agent: bool = False  # as with the Debian package, the nodes run without root, and flyagent runs the VMs


VARIANTS = {
    "plain": Variant(),
    "outages": Variant({**COMMON, "break_service": 5, "block_path": 2, "lose_node": 2, "let_app_sleep": 3,
                        "wake_app": 1, "add_http_check": 3}, edge_holds_keys=True, has_agent=True),
    "hosts": Variant({**COMMON, "write_file": 6, "protect": 8, "unprotect": 1, "restore_copy": 2, "edit_mounts": 1},
                     hosts=3, edge_holds_keys=True),
}
