// Pins the Telegraf that tests/clients/install builds. Do not tidy it: no source here imports Telegraf.
module clients/telegraf

go 1.27.0

require github.com/influxdata/telegraf v1.41.0
