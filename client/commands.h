/*
 * commands - the commands of flyrpc, in the order of --help. A row has the fields of struct
 * command_entry. flyrpc.c includes this file twice: to declare the functions, and for its table.
 * The short help has the first three groups. A noun has its singular and its plural as names.
 */

HEADING("The cluster:")
COMMAND("members member", command_members, "List the nodes of the cluster", NULL)
COMMAND("regions region", command_regions, "List regions with their machines and free capacity",
        NULL)
COMMAND("candidates candidate", command_candidates,
        "List machines that probably have capacity for a VM", "--region SIN --memory 6 --cores 4")
COMMAND("launch", command_launch, "Launch a VM (a container) and run a program in it",
        "--region SIN --memory 6 --cores 4 -- sleep 60")
COMMAND("watch", command_watch, "Stream cluster events", "--for name=web")
COMMAND("machines machine", command_machines, "List, apply or tend machines, and add nodes", NULL)
COMMAND("users user", command_users, "Manage users, teams, quotas and SSH keys", NULL)
COMMAND("login", command_login, "Sign in with an invite code", "fly-invite-1.…")
COMMAND("doctor", command_doctor, "Check the cluster for problems and suggest fixes", NULL)
COMMAND("backup backups", command_backup, "Back up and restore volumes, apps or the whole cluster",
        NULL)

HEADING("Sharing machines:")
COMMAND("reserve", command_reserve, "Reserve a machine for a time, or while a command runs",
        "--where gpu --ttl 2h")
COMMAND("list", command_list, "List VMs and reservations, with their owners", "--region SIN")
COMMAND("ssh", command_ssh, "Log in to the machine that you have reserved", "pi-01")
COMMAND("extend", command_extend, "Give a reservation a new end", "krvnwd50h8q9 4h")
COMMAND("destroy", command_destroy, "Destroy a VM or a reservation; for an app, use 'apps destroy'",
        "web")
COMMAND("usage", command_usage_report, "Sum who has used which machines and devices", "--since 30d")

HEADING("Apps:")
COMMAND("deploy", command_deploy, "Deploy a directory, git repository or image as an app", "./shop")
COMMAND("apps app", command_apps, "List, show, share or destroy apps", NULL)
COMMAND("status", command_status, "Show the state of an app or a VM", "shop")
COMMAND("logs log", command_logs, "Show the output of an app or a VM", "web --follow")
COMMAND("restart", command_restart, "Restart an app, or the program in a VM", "web")
COMMAND("databases database", command_databases,
        "List, add or upgrade PostgreSQL, MariaDB and Redis databases", NULL)
COMMAND("protect", command_protect, "Make an app survive the loss of a host", "shop")

HEADING("More for the cluster:")
COMMAND("dash dashboard", command_dash, "Show the address of the dashboard", "--open")
COMMAND("top", command_top, "Show a live view of regions, machines and members", NULL)
COMMAND("history", command_history, "List past events and who caused them", "--since 24h")
COMMAND("notify", command_notify, "Manage the webhook that hears of failures and recoveries", NULL)
COMMAND("place", command_place_vm, "Preview where a launch would go, and how many VMs fit",
        "--region SIN --memory 6 --cores 4")
COMMAND("why", command_why, "Explain why machines cannot take a VM",
        "--region SIN --memory 600 --cores 4")
COMMAND("trace", command_trace, "Show the calls that a request caused on each node", "web")
COMMAND("rpc", command_rpc, "List, describe and call RPC methods; show metrics and health", NULL)
COMMAND("cluster clusters", command_cluster,
        "Manage the cluster's keys, join tokens, store and slices", NULL)
COMMAND("context contexts", command_context, "Manage the clusters that you are signed in to", NULL)
COMMAND("token tokens", command_token, "Manage access tokens", NULL)
COMMAND("version", command_version, "Show the versions of flyrpc and the edge", NULL)

HEADING("More for sharing machines:")
COMMAND("reschedule", command_reschedule, "Move bookings to another time",
        "class --at \"thu 15:00\" --until 19:00")
COMMAND("allow", command_allow, "Let a guest log in to the machine that you have reserved",
        "pi-01 ben")
COMMAND("give", command_give, "Offer your reserved machine to another user, with its files",
        "pi-01 ben")
COMMAND("notices", command_notices, "Show what has happened to your reservations", NULL)
COMMAND("cancel", command_cancel, "Cancel a launch or a detached waiter by its key", "order-17")

HEADING("More for apps:")
COMMAND("exec", command_exec, "Run a program or a shell in an app or a VM",
        "web -- tar x -C /data <files.tar")
COMMAND("rollback", command_rollback, "Roll an app back to an earlier release", "shop")
COMMAND("secrets secret", command_secrets, "Manage an app's secret environment variables", NULL)
COMMAND("env envs", command_env, "Manage an app's persistent environment variables", NULL)
COMMAND("scale", command_scale, "Change the number or size of an app's replicas",
        "shop 3 --memory 512MB")
COMMAND("ps", command_ps, "List the replicas of an app", "shop")
COMMAND("releases release", command_releases, "List the releases of an app", "shop")
COMMAND("domains domain", command_domains, "Manage an app's domains and their HTTPS certificates",
        NULL)
COMMAND("open", command_open, "Show and open the URL of an app or a VM", "web")
COMMAND("stats", command_stats, "Show the CPU, memory, process and disk usage of VMs", NULL)
COMMAND("run", command_run, "Run a one-off program with an app's files", "shop -- ./migrate")
COMMAND("cp", command_cp, "Copy files to or from an app or a VM", "logo.png shop:/uploads")
COMMAND("proxy", command_proxy, "Forward a local port to an app or a VM", "shop/db 5432")
COMMAND("stop", command_stop, "Stop an app, or the program in a VM", "web")
COMMAND("start", command_start, "Start an app, or the program in a VM", "web")
COMMAND("follow", command_follow, "Show or stop the git branch that an app follows", NULL)
COMMAND("volume volumes", command_volume, "Manage persistent volumes and their snapshots", NULL)
COMMAND("trash", command_trash, "Restore deleted volumes, apps and files", NULL)
COMMAND("images image", command_images, "List cached images, or remove unused images", NULL)
COMMAND("work", command_work, "Manage job queues and run workers", NULL)
COMMAND("credentials credential", command_credentials,
        "Manage logins for private registries and repositories", NULL)
COMMAND("whoami", command_whoami, NULL, NULL)

/* Released spellings of commands that the help shows under their noun. */
COMMAND("add", command_add, NULL, "postgres --to shop")
COMMAND("invite", command_invite, NULL, "ada")
COMMAND("quota quotas", command_quota, NULL, NULL)
COMMAND("cordon", command_cordon, NULL, "beta")
COMMAND("uncordon", command_uncordon, NULL, "beta")
COMMAND("drain", command_drain, NULL, "beta")
COMMAND("store stores replicas", command_replicas, NULL, NULL)
COMMAND("slice slices", command_slice, NULL, NULL)
COMMAND("keys key", command_keys, NULL, NULL)
COMMAND("join-token join-tokens", command_join_token, NULL, NULL)
COMMAND("audience", command_audience, NULL, NULL)
