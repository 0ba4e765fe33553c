"""The kinds of sequence. The variants other than "plain" wait for polls or for minutes, so only --long runs them."""
from dataclasses import dataclass, field

# The operations that may follow a fault before it is repaired.
DURING_OUTAGE = {"rename_service": 6, "rollback": 6, "restore_app": 6, "set_variable": 1, "share_or_unshare": 2,
                 "restart_node": 2, "stop": 1, "destroy": 1, "wait": 2}
# The operations that may follow while a wrong clock makes tokens or certificates invalid.
DURING_CLOCK_ERROR = {"restart_node": 3, "keep_wrong_clocks": 1, "correct_clocks": 3}
CLOCKS = {"set_clocks": 6, "correct_clocks": 8, "keep_wrong_clocks": 1, "let_year_pass": 1, "restart_node": 3,
          "set_secret": 3, "destroy": 2, "remove_volume": 2, "restore_from_trash": 2, "set_schedule": 1}
COMMON = {"deploy_project": 3, "deploy_image": 4, "deploy_directory": 4, "edit_image": 1, "rename_service": 1,
          "set_secret": 1, "write_file": 3, "rollback": 1, "back_up": 3, "restore_app": 1, "share_or_unshare": 2,
          "start": 10, "restart_node": 1}
SOURCES = {"set_machine_or_zone": 3,
           "git_push": 8, "deploy_repository": 2, "follow_branch": 5, "commit_to_branch": 20, "rotate_webhook": 5,
           "forge_webhook": 2, "stop_following": 1, "set_credential": 7, "remove_credential": 2,
           "deploy_private_image": 6, "check_images": 2, "edit_kept_files": 7, "add_database": 2, "add_route": 3,
           "remove_route": 1, "exec_with_options": 1, "copy_out": 1, "forward_port": 1, "invite_user": 1,
           "rollback": 6, "restore_app": 5, "restore_copy": 1, "share_or_unshare": 4, "restart_node": 3, "stop": 1,
           "destroy": 2, "restore_from_trash": 3, "scale": 1, "set_secret": 2, "deploy_project": 2, "deploy_image": 2,
           "deploy_directory": 2, "back_up": 2, "update_database": 2, "change_database_password": 2,
           "share_unit": 3, "restore_unit": 3, "copy_unit": 2, "destroy_unit": 2, "upgrade_database": 1}
ENTRANCES = {"take_name": 10, "link_or_unlink": 10, "open_or_close": 6, "publish_or_hide": 3, "roll_neighbor_back": 5,
             "share_neighbor": 5, "destroy_neighbor": 5, "purge_neighbor": 3, "restore_neighbor": 3, "restart_node": 2,
             "set_audience": 1}


@dataclass
class Variant:
    weights: dict = field(default_factory=dict)  # empty: each operation has its own weight
    hosts: int = 1
    edge_holds_keys: bool = False
    has_agent: bool = False  # as with the Debian package, the nodes run without root, and flyagent runs the VMs
    shifts_clocks: bool = False


VARIANTS = {
    "plain": Variant(),
    "sources": Variant(COMMON | SOURCES),
    "entrances": Variant(ENTRANCES),
    "outages": Variant({**COMMON, "break_service": 5, "block_path": 2, "lose_node": 2, "let_app_sleep": 3,
                        "wake_app": 1, "add_http_check": 3}, edge_holds_keys=True, has_agent=True),
    "hosts": Variant({**COMMON, "write_file": 6, "protect": 8, "unprotect": 1, "restore_copy": 2, "edit_mounts": 1,
                      "force_promotion": 4, "add_database": 2, "fail_over_unit": 4, "replace_machine": 2,
                      "block_gossip": 1},
                     hosts=3, edge_holds_keys=True),
    "volume-hosts": Variant({"import_volume": 5, "launch_with_volume": 5, "drop_volume": 3, "take_host_away": 4,
                             "restart_node": 1}, hosts=3, edge_holds_keys=True),
    "clocks": Variant(COMMON | CLOCKS, shifts_clocks=True),
    "host-clocks": Variant(COMMON | CLOCKS | {"protect": 3}, hosts=3, edge_holds_keys=True, shifts_clocks=True),
}
