"""PostgreSQL's form of the table in examples/fleet, of its rollups, and of the reports of their guide."""

# With the collation "C", names compare as in SQLite, which is also the fastest way.
SCHEMA = """
CREATE TABLE readings(
  seq bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  at bigint NOT NULL DEFAULT extract(epoch FROM now()),
  device text COLLATE "C" NOT NULL,
  time bigint,
  id bigint,
  celsius float8 CHECK (abs(celsius) < 1e9),
  bad_clock boolean DEFAULT false,
  measured bigint GENERATED ALWAYS AS (CASE WHEN time <= at AND NOT bad_clock THEN time ELSE at END) STORED,
  CHECK (bad_clock OR time <= at + 3600),
  UNIQUE (device, time, id));
CREATE INDEX readings_at ON readings(at);
"""

_ADD = ("DO UPDATE SET n = sums.n + 1, total = sums.total + NEW.celsius, "
        "low = least(sums.low, NEW.celsius), high = greatest(sums.high, NEW.celsius)")
_COLUMNS = 'device text COLLATE "C", n bigint, total float8, low float8, high float8'
_SUMS = "device, count(*), sum(celsius), min(celsius), max(celsius)"
TRIGGER = ("CREATE TRIGGER roll_up AFTER INSERT ON readings FOR EACH ROW WHEN (NEW.celsius IS NOT NULL) "
           "EXECUTE FUNCTION roll_up()")
# Without the list of devices, which changes once for each device.
ROLLUPS = f"""
CREATE TABLE hours(hour bigint, {_COLUMNS}, PRIMARY KEY (hour, device));
CREATE TABLE days(day date, {_COLUMNS}, measured bigint, celsius float8, PRIMARY KEY (day, device));
CREATE INDEX days_device ON days(device, day);
CREATE FUNCTION roll_up() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  INSERT INTO hours AS sums
    VALUES (NEW.measured / 3600 * 3600, NEW.device, 1, NEW.celsius, NEW.celsius, NEW.celsius)
    ON CONFLICT (hour, device) {_ADD};
  INSERT INTO days AS sums
    VALUES (to_timestamp(NEW.measured)::date, NEW.device,
            1, NEW.celsius, NEW.celsius, NEW.celsius, NEW.measured, NEW.celsius)
    ON CONFLICT (day, device) {_ADD}, measured = greatest(sums.measured, NEW.measured),
      celsius = CASE WHEN NEW.measured >= sums.measured THEN NEW.celsius ELSE sums.celsius END;
  RETURN NULL;
END $$;
{TRIGGER};
INSERT INTO hours SELECT measured / 3600 * 3600, {_SUMS}
  FROM readings WHERE celsius IS NOT NULL GROUP BY 1, 2;
INSERT INTO days
  SELECT to_timestamp(measured)::date, {_SUMS}, max(measured), (max(ARRAY[measured, celsius]))[2]
  FROM readings WHERE celsius IS NOT NULL GROUP BY 1, 2;
"""


def reports(now: int) -> dict[str, str]:
    """For each query of the guide, by its comment, one that computes the same from the raw rows."""
    def local(seconds: str) -> str:
        return f"to_timestamp({seconds})::timestamp"

    def tokyo(seconds: str) -> str:
        return f"(to_timestamp({seconds}) AT TIME ZONE 'Asia/Tokyo')"

    def seconds(local_time: str) -> str:
        return f"extract(epoch FROM ({local_time})::timestamptz)::bigint"

    def since(start: object, device: bool = False) -> str:
        """No row arrives before it is measured, so the index on `at` can narrow the search."""
        one = " AND device = 'sensor-17'" if device else ""
        return f"FROM readings WHERE celsius IS NOT NULL AND at >= {start} AND measured >= {start}{one}"

    def by_hour(rows: str) -> str:
        return (f"SELECT {local('measured / 3600 * 3600')}, {values} {rows} "
                "GROUP BY measured / 3600 ORDER BY measured / 3600")

    def by_day(rows: str) -> str:
        return f"SELECT {day}, {values} {rows} GROUP BY 1 ORDER BY 1"

    def by_month(rows: str) -> str:
        return (f"SELECT to_char(month, 'YYYY-MM'), average, low, high FROM (SELECT date_trunc('month', "
                f"{local('measured')}) AS month, {values} {rows} GROUP BY 1) months ORDER BY 1")

    values = "avg(celsius) AS average, min(celsius) AS low, max(celsius) AS high"
    day, this_hour = "to_timestamp(measured)::date", now // 3600 * 3600
    this_month = f"date_trunc('month', {local(str(now))})"
    a_day = this_hour - 23 * 3600
    a_month = seconds(f"to_timestamp({now})::date - 29")
    a_year = seconds(f"{this_month} - interval '11 months'")
    last_month = seconds(f"{this_month} - interval '1 month'")
    # Steps through the index from one device to the next. DISTINCT ON would read every row.
    devices = """WITH RECURSIVE names(device) AS (
        SELECT min(device) FROM readings UNION ALL
        SELECT (SELECT min(device) FROM readings WHERE device > names.device) FROM names
        WHERE device IS NOT NULL),
      newest AS (SELECT device, measured, celsius FROM names, LATERAL (
        SELECT measured, celsius FROM readings WHERE device = names.device AND celsius IS NOT NULL
        ORDER BY time DESC LIMIT 1) last)"""
    return {
        "The latest value of each device":
            f"{devices} SELECT device, {local('measured')}, celsius FROM newest ORDER BY device",
        "Devices without a value for an hour":
            f"{devices} SELECT device, {local('measured')} FROM newest WHERE measured < {now - 3600} "
            "ORDER BY measured, device",
        "Devices with gaps":
            f"{devices} SELECT device, count(*), {local('min(hour)')} FROM ("
            f"SELECT device, hour FROM newest, generate_series({this_hour - 86400}, {now - 3600}, 3600) hour "
            f"EXCEPT SELECT device, measured / 3600 * 3600 {since(this_hour - 86400)}) gaps "
            "GROUP BY device ORDER BY device",
        "One device, a day by hours": by_hour(since(a_day, device=True)),
        "One device, a month by days": by_day(since(a_month, device=True)),
        "One device, a year by months": by_month(since(a_year, device=True)),
        "All devices, a day by hours": by_hour(since(a_day)),
        "All devices, a month by days": by_day(since(a_month)),
        "All devices, a year by months": by_month(since(a_year)),
        "Each device, a month": f"SELECT device, {values} {since(a_month)} GROUP BY 1 ORDER BY 1",
        "Devices with a wrong clock":
            f"SELECT device, count(*) FROM readings WHERE at > {now - 3600} AND bad_clock "
            "GROUP BY 1 ORDER BY 1",
        "A month's bill":
            f"SELECT device, {day}, count(*), round(sum(celsius)::numeric, 3) {since(last_month)} "
            f"AND measured < {seconds(this_month)} GROUP BY 1, 2 ORDER BY 1, 2",
        "A month's bill in another zone":
            f"SELECT device, {tokyo('measured')}::date, count(*), round(sum(celsius)::numeric, 3) "
            "FROM readings WHERE celsius IS NOT NULL AND device IN ('sensor-17', 'sensor-18') "
            f"AND date_trunc('month', {tokyo('measured')} + interval '1 month') = "
            f"date_trunc('month', {tokyo(str(now))}) GROUP BY 1, 2 ORDER BY 1, 2",
    }
