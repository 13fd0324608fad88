# Alerts for Prometheus about the activator's /metrics. Load it by rule_files; a warning's text and cure stand on the status page
# and in `ssbroker activator status`.
groups:
  - name: ssbroker-activator
    rules:
      - alert: ActivatorGone
        expr: absent(ssbroker_activator_build) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: No activator can be measured.
          description: No handler is started for new messages. See whether the service runs and its address for metrics is reached.

      # Fires when there are fewer standbys than active activators, so several pairs can share a job.
      - alert: ActivatorWithoutStandby
        expr: count by (job, namespace) (ssbroker_activator_pair_active) < clamp_min(2 * sum by (job, namespace) (ssbroker_activator_pair_active), 2)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "An active/standby pair of {{ $labels.job }} has lost one of its two activators."
          description: Nothing takes over if the remaining activator fails. Check why the second service or pod is down.

      # If several pairs share a job, each activator of such a pair still fires ActivatorWarning with `not-listening`.
      - alert: PairWithoutActive
        expr: sum by (job, namespace) (ssbroker_activator_pair_active) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No activator of {{ $labels.job }} is active."
          description: No handler is started. Check the server of the lease; `ssbroker activator status` shows the error.

      - alert: ActivatorNotListening
        expr: ssbroker_activator_listener_up == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not hear {{ $labels.service }} at {{ $labels.server }}."
          description: Notifications wait at the server. See whether it runs, and `ssbroker activator status` for the reason.

      - alert: ActivatorWarning
        expr: ssbroker_activator_warning{id!~"dead-letters|consumer-paused|consumer-blocked|message-held|watch-stale|delivery-stalled"} > 0 or ssbroker_activator_daemon_warning{id!="config-rejected"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.app $labels.instance }}: {{ $labels.id }}"
          description: The status page of {{ $labels.instance }} says what is wrong and what cures it.

      - alert: ActivatorServiceWarning
        expr: ssbroker_activator_listener_warning > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.service }}: {{ $labels.id }}"
          description: The status page of {{ $labels.instance }} says what is wrong and what cures it.

      - alert: DeadLetters
        expr: ssbroker_activator_warning{id="dead-letters"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.app }} has dead letters."
          description: "`ssbroker dlq list --cause failed` shows why they failed. Fix the cause and run `ssbroker dlq requeue`, or `ssbroker dlq purge`. A program that runs RECEIVE itself needs `--from SERVICE`; `ssbroker jobs cancel ID` takes back a requeue without it."

      # DeadLetters stays active while old letters are kept, and would hide new ones.
      - alert: NewDeadLetters
        expr: ssbroker_activator_dead_letters > (min_over_time(ssbroker_activator_dead_letters[1h]) > 0)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.app }} has new dead letters beside older ones."
          description: "`ssbroker dlq list --cause failed` shows why they failed."

      - alert: DeliveryStalled
        expr: ssbroker_activator_warning{id="delivery-stalled"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Messages for {{ $labels.app }} are due, and none finishes."
          description: Fix the application's other warnings. Without any, run `ssbroker doctor` and see the activator's log.

      - alert: ConsumerPaused
        expr: ssbroker_activator_warning{id="consumer-paused"} > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.app }} has paused because different messages fail in a row."
          description: Check the handler and the systems it depends on. The messages wait, and the feed resumes by itself.

      - alert: ConsumerBlocked
        expr: ssbroker_activator_warning{id="consumer-blocked"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.app }} cannot dead-letter a message, so its conversation waits."
          description: Create the dead-letter table with sql/05-dead-letters.sql in the database of the queue.

      - alert: JobsFailing
        expr: ssbroker_activator_warning{id="jobs-failing"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Jobs of {{ $labels.app }} have been failing for more than an hour."
          description: "`ssbroker jobs list` shows their last errors. By default they become dead letters after a day."

      - alert: JobsPostponed
        expr: ssbroker_activator_warning{id="jobs-postponed"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Jobs of {{ $labels.app }} have been tried 100 times without finishing."
          description: "`ssbroker jobs list` shows why their handler postpones them."

      - alert: WatchStale
        expr: ssbroker_activator_warning{id="watch-stale"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The watch that {{ $labels.app }} delivers is stale, so copies may differ from its table."
          description: "`ssbroker watch list` shows why. `ssbroker watch refresh` repairs it."

      - alert: MessagesWait
        expr: ssbroker_activator_queue_oldest_seconds > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The oldest message of {{ $labels.app }} has waited {{ $value | humanizeDuration }}."
          description: Its handlers do not keep up, or do not receive.

      - alert: MessagesHeld
        expr: ssbroker_activator_queue_oldest_held_seconds > 600
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "An open transaction has held messages of {{ $labels.app }} for {{ $value | humanizeDuration }}."
          description: The server may still have the session of a lost connection. Find it with `ssbroker doctor`, under a login with VIEW SERVER STATE.

      - alert: ConfigurationRejected
        expr: ssbroker_activator_daemon_warning{id="config-rejected"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has rejected its changed configuration."
          description: It runs with the previous one, and its next start will fail. `ssbroker activator check` lists the errors.

      # Every handler fails while its queue is disabled, which ActivatorWarning reports. The extra minute covers the failures
      # after the last scrape that shows that warning.
      - alert: HandlersFail
        expr: increase(ssbroker_activator_handler_failures_total[10m]) > 5 unless ignoring (id) max_over_time(ssbroker_activator_warning{id="queue-disabled"}[11m])
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanize }} handlers of {{ $labels.app }} have failed within ten minutes."
          description: "`ssbroker activator status --history {{ $labels.app }}` shows what they said last."

      - alert: HandlersAtMaximum
        expr: ssbroker_activator_handlers / ssbroker_activator_handlers_max >= 1 and ssbroker_activator_queue_depth > 0
        for: 30m
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.app }} has had as many handlers as it may for half an hour, and messages wait."
          description: A higher max would help if the machine and the database have room for it.
