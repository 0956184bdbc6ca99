# Alerts for protogate gateways. Add this file to rule_files in prometheus.yml. docs/OPERATING.md explains each alert.
groups:
  - name: protogate
    rules:
      - alert: ProtogateMissing
        # The scrape job of the gateways must have the name "protogate". With another name, this alert always fires.
        expr: up{job="protogate"} == 0 or absent(up{job="protogate"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Prometheus cannot read the metrics of {{ or $labels.instance "any gateway" }}
          description: The gateway does not run, or Prometheus cannot reach /metrics. If no gateway is named, Prometheus has no targets in a job "protogate".

      - alert: ProtogateNotJoined
        expr: protogate_member_joined == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot call the actors of {{ $labels.membership }}"
          description: The gateway has not joined this cluster, or was evicted. It tries again by itself. /readyz has the reason.

      - alert: ProtogatePartNotReady
        expr: protogate_part_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.part }} is not ready on {{ $labels.instance }}"
          description: A part of the gateway does not work, or a kind is not offered. /readyz has the reason.

      - alert: ProtogateKindUnavailable
        expr: protogate_dependency_ready{type="kind"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot call the kind {{ $labels.name }}"
          description: The configuration names this kind. No member hosts it, its members do not reply, or its store fails. /readyz has the reason.

      - alert: ProtogateStoreUnavailable
        expr: protogate_dependency_ready{type="store"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot use the store {{ $labels.name }}"
          description: Actors cannot load or save their state. /readyz has the reason.

      - alert: ProtogateProgramNotSubscribed
        expr: protogate_dependency_ready{type="program"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The program {{ $labels.name }} has no subscriber"
          description: The requests of {{ $labels.instance }} reach nobody. Start the program, and check its subject.

      - alert: ProtogateStreamStalled
        expr: protogate_dependency_ready{type="stream"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The stream {{ $labels.name }} makes no progress"
          description: Its messages wait, or {{ $labels.instance }} cannot read it. /readyz and the log have the reason.

      - alert: ProtogateErrorRate
        # Errors of the caller do not count. Remove GRAIN_FAILED if your actors often reject calls on purpose.
        expr: |
          (sum by (kind) (increase(protogate_request_duration_seconds_count{kind!="unknown", code=~"UNREACHABLE|TIMEOUT|SHED|INTERNAL|NO_SUCH_KIND|GRAIN_FAILED"}[5m])) >= 3)
            / sum by (kind) (increase(protogate_request_duration_seconds_count[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls of {{ $labels.kind }} fail"
          description: The dashboard shows the error codes, and "protogate tap" shows the calls.

      - alert: ProtogateSlowCalls
        expr: histogram_quantile(0.99, sum by (kind, le) (rate(protogate_request_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1 % of the calls of {{ $labels.kind }} take more than {{ $value | humanizeDuration }}"
          description: The actors are slow or overloaded. If such times are normal for this kind, exclude it from this alert.

      - alert: ProtogateEvicted
        expr: increase(protogate_evictions_total[1h]) > 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is evicted from {{ $labels.membership }} repeatedly"
          description: The process stalls, Consul loses its registration, or a member has blocked it. Check the event loop lag first.

      - alert: ProtogateCertificateExpires
        expr: protogate_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.certificate }} expires in {{ $value | humanizeDuration }}"
          description: This certificate has not been renewed. Replace the file. {{ $labels.instance }} reads it again within a minute.

      - alert: ProtogateNatsDisconnected
        expr: protogate_nats_connected == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no connection to NATS"
          description: Calls over NATS reach this gateway again when it has reconnected. Check the NATS server and the log of the gateway.

      - alert: ProtogateFederationConflict
        expr: protogate_federation_conflicts == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Calls of {{ $labels.kind }} in {{ $labels.membership }} can reach the wrong actor"
          description: Members of this cluster host the kind, and {{ $labels.instance }} offers it there too. Offer it under another name.

      - alert: ProtogateMessagesLost
        # A new series starts at its first value, and increase() does not count this value.
        expr: increase(protogate_lost_messages_total[10m]) > 0 or (protogate_lost_messages_total unless protogate_lost_messages_total offset 10m)
        labels: { severity: warning }
        annotations:
          summary: "Messages for {{ $labels.kind }} are lost ({{ $labels.code }})"
          description: Programs publish NATS messages without waiting for a reply, and these calls fail. The log of {{ $labels.instance }} has the reason.

      - alert: ProtogateStreamMessagesFailed
        expr: increase(protogate_stream_dead_lettered_total[10m]) > 0 or increase(protogate_stream_given_up_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Messages of the stream {{ $labels.stream }} cannot be handled"
          description: They are now dead letters. Remove the cause, then use "protogate dlq replay". If the stream has deadLetter.drop, they are lost instead.

      - alert: ProtogateMessagesRefused
        expr: increase(protogate_remote_refused_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses messages to members of {{ $labels.membership }}"
          description: Usually, schemas does not match the .proto files of the members. The log names the type of the message.

      - alert: ProtogateSchemasRefused
        expr: protogate_schemas_refused == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses changed schemas and keeps the previous ones"
          description: The command "protogate doctor" shows why. Correct the files before the gateway restarts, because a start accepts an incompatible change.

      - alert: ProtogateStalls
        expr: nodejs_eventloop_lag_max_seconds > 1 and on (instance) protogate_part_ready
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} stalled for {{ $value | humanizeDuration }}"
          description: Members evict a gateway that stalls for several seconds. Remove a CPU limit of its container, or give it more processor time.
