"""Checks with promtool that the cluster alerts fire on the faults they name, and on nothing else."""

import json
import pathlib
import subprocess
from collections.abc import Callable

SCRAPE_S = 15
MINUTES = 6
RATE = 10_000_000  # bytes per second
ALERTS = "AeronCommitStalled|AeronFollowerReceivesNoLog|AeronMemberBehind"

Series = Callable[[int], int]  # the value at a time in seconds
Member = dict[str, Series]  # by metric name, without the prefix aeron_cluster_


def busy(delay_s: int = 0) -> Series:
    """A position that grows at RATE, as a scrape this much earlier sees it."""
    return lambda time_s: (1000 + time_s - delay_s) * RATE


def constant(value: int) -> Series:
    return lambda _: value


def leader(commit: Series, uncommitted: int) -> Member:
    return {"commit_position_bytes": commit, "uncommitted_bytes": constant(uncommitted)}


def follower(commit: Series, announced: Series | None, state: int = 1) -> Member:
    """Aeron's consensus module does not export what its leader has announced."""
    member = {
        "commit_position_bytes": commit,
        "consensus_module_state": constant(state),
        "election_state": constant(17),
    }
    if announced is not None:
        member["leader_commit_position_bytes"] = announced
    return member


def scenario(name: str, members: list[Member], firing: dict[str, int]) -> dict[str, object]:
    """`firing` maps each alert that must fire at the end to its member."""
    series = [
        {
            "series": f'aeron_cluster_{metric}{{job="aeron",cluster_id="0",instance="{number}"}}',
            "values": " ".join(str(value(time_s)) for time_s in range(0, MINUTES * 60, SCRAPE_S)),
        }
        for number, member in enumerate(members)
        for metric, value in member.items()
    ]
    alerts = f'ALERTS{{alertstate="firing",alertname=~"{ALERTS}"}}'
    expected = [
        {"labels": f'{{alertname="{alert}",instance="{number}"}}', "value": 1}
        for alert, number in firing.items()
    ]
    query = {
        "expr": f"count by (alertname, instance) ({alerts})",
        "eval_time": f"{MINUTES - 1}m",
        "exp_samples": expected,
    }
    return {
        "name": name,
        "interval": f"{SCRAPE_S}s",
        "input_series": series,
        "promql_expr_test": [query],
    }


def divergence(member: int, summary: str) -> dict[str, object]:
    """A position above 2^32 must be printed in full."""
    labels = {"job": "aeron", "cluster_id": "0", "instance": "1"}
    selector = ",".join(f'{name}="{value}"' for name, value in labels.items())
    values = {"comparison": 2, "comparison_position_bytes": 2**40, "differing_member": member}
    description = (
        "The services may have diverged, or may write equal states differently (docs/outcomes.md)."
    )
    alert = {
        "exp_labels": {**labels, "severity": "critical"},
        "exp_annotations": {"summary": f"Cluster 0: {summary}", "description": description},
    }
    return {
        "name": summary,
        "interval": f"{SCRAPE_S}s",
        "input_series": [
            {"series": f"aeron_cluster_snapshot_{name}{{{selector}}}", "values": f"{value}+0x8"}
            for name, value in values.items()
        ],
        "alert_rule_test": [
            {"eval_time": "1m", "alertname": "AeronSnapshotsDiffer", "exp_alerts": [alert]}
        ],
    }


def one_series(alert: str, metric: str, values: str, fires: bool) -> dict[str, object]:
    """`values` has the metric's value in each minute."""
    query = {
        "expr": f'count(ALERTS{{alertstate="firing",alertname="{alert}"}})',
        "eval_time": "20m",
        "exp_samples": [{"labels": "{}", "value": 1}] if fires else [],
    }
    return {
        "name": f"{metric} {values}",
        "interval": "1m",
        "input_series": [{"series": metric, "values": values}],
        "promql_expr_test": [query],
    }


def retention(values: str, fires: bool) -> dict[str, object]:
    """State 2 means that old data cannot be deleted."""
    return one_series("AeronRetentionStalled", "aeron_cluster_retention_state", values, fires)


def expiry(days: int, fires: bool) -> dict[str, object]:
    """The certificate expires so many days after the test begins, which is at time 0."""
    metric = "aeron_driver_certificate_expiry_timestamp_seconds"
    return one_series("AeronCertificateExpires", metric, f"{days * 86400}x20", fires)


def check_alert_rules(promtool: pathlib.Path, directory: pathlib.Path, rules: str) -> None:
    idle, ahead = constant(4096), constant(8192)
    scenarios = [
        scenario(
            "a busy cluster whose members are scraped at different moments",
            [leader(busy(), 4096), follower(busy(14), busy(13)), follower(busy(14), None)],
            {},
        ),
        scenario("an idle cluster", [leader(idle, 0), follower(idle, idle)], {}),
        scenario(
            "a stalled commit", [leader(idle, 64), follower(idle, idle)], {"AeronCommitStalled": 0}
        ),
        scenario(
            "a follower without log",
            [leader(ahead, 0), follower(idle, ahead)],
            {"AeronFollowerReceivesNoLog": 1},
        ),
        scenario("a long snapshot", [leader(ahead, 0), follower(idle, ahead, state=3)], {}),
        scenario(
            "a slow follower",
            [leader(busy(), 0), follower(busy(20), busy())],
            {"AeronMemberBehind": 1},
        ),
        scenario(
            "a slow follower of Aeron's",
            [leader(busy(), 0), follower(busy(90), None)],
            {"AeronMemberBehind": 1},
        ),
        one_series("AeronEventBacklog", "aeron_cluster_event_backlog_percent", "49x20", False),
        one_series("AeronEventBacklog", "aeron_cluster_event_backlog_percent", "50x20", True),
        one_series("AeronBucketBehind", "aeron_bucket_lag_seconds", "3x20", False),
        one_series("AeronBucketBehind", "aeron_bucket_lag_seconds", "0+15x20", True),
        one_series("AeronBucketBehind", "aeron_bucket_failing", "1x20", True),
        divergence(2, f"the snapshot of member 2 at position {2**40} differs"),
        divergence(-1, f"the snapshots at position {2**40} differ, and no quorum agrees"),
        retention("2x20", fires=True),
        retention("2x9 1 2x10", fires=False),
        expiry(22, fires=False),
        expiry(20, fires=True),
        expiry(0, fires=True),
    ]
    (directory / "alerts.yml").write_text(rules)
    tests = {"rule_files": ["alerts.yml"], "evaluation_interval": "15s", "tests": scenarios}
    (directory / "alert-tests.yml").write_text(json.dumps(tests))  # JSON is YAML
    subprocess.run([promtool, "test", "rules", directory / "alert-tests.yml"], check=True)
