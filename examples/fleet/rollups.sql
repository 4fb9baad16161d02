-- Sums of the readings, which outlast them. Run this file after schema.sql. The table may have rows.
BEGIN;

-- n counts the readings that have a value, so total / n is their average.
-- The keys begin with the time, so that new readings change only the last few pages.
CREATE TABLE hours(
  hour INTEGER,                    -- its first second
  device TEXT,
  n INTEGER, total REAL, low REAL, high REAL,
  PRIMARY KEY (hour, device)
) WITHOUT ROWID;

CREATE TABLE days(
  day TEXT,                        -- such as 2027-01-31, in the cluster's time zone
  device TEXT,
  n INTEGER, total REAL, low REAL, high REAL,
  measured INTEGER, celsius REAL,  -- the day's last reading
  PRIMARY KEY (day, device)
) WITHOUT ROWID;

CREATE INDEX days_device ON days(device, day);

CREATE TABLE devices(device TEXT PRIMARY KEY) WITHOUT ROWID;

-- As a table, this would cost a further write for each reading. CROSS JOIN makes SQLite begin with devices.
CREATE VIEW latest AS
  SELECT device, measured, celsius FROM devices CROSS JOIN days USING (device)
  WHERE day = (SELECT max(day) FROM days WHERE device = devices.device);

-- The readings that are already stored. Unlike GROUP BY, an upsert needs no space to sort them.
INSERT INTO hours
  SELECT measured / 3600 * 3600, device, 1, celsius, celsius, celsius
  FROM readings WHERE celsius IS NOT NULL
  ON CONFLICT DO UPDATE SET
    n = n + 1, total = total + excluded.total, low = min(low, excluded.low), high = max(high, excluded.high);
INSERT INTO days
  SELECT date(measured, 'unixepoch', 'localtime'), device, 1, celsius, celsius, celsius, measured, celsius
  FROM readings WHERE celsius IS NOT NULL ORDER BY seq
  ON CONFLICT DO UPDATE SET
    n = n + 1, total = total + excluded.total, low = min(low, excluded.low), high = max(high, excluded.high),
    measured = max(measured, excluded.measured),
    celsius = iif(excluded.measured >= measured, excluded.celsius, celsius);
INSERT INTO devices SELECT DISTINCT device FROM days;

-- The readings from now on.
CREATE TRIGGER roll_up AFTER INSERT ON readings WHEN NEW.celsius IS NOT NULL BEGIN
  INSERT INTO hours
    VALUES (NEW.measured / 3600 * 3600, NEW.device, 1, NEW.celsius, NEW.celsius, NEW.celsius)
    ON CONFLICT DO UPDATE SET
      n = n + 1, total = total + NEW.celsius, low = min(low, NEW.celsius), high = max(high, NEW.celsius);
  INSERT INTO days
    VALUES (date(NEW.measured, 'unixepoch', 'localtime'), NEW.device,
            1, NEW.celsius, NEW.celsius, NEW.celsius, NEW.measured, NEW.celsius)
    ON CONFLICT DO UPDATE SET
      n = n + 1, total = total + NEW.celsius, low = min(low, NEW.celsius), high = max(high, NEW.celsius),
      measured = max(measured, NEW.measured), celsius = iif(NEW.measured >= measured, NEW.celsius, celsius);
END;

CREATE TRIGGER note_device AFTER INSERT ON days BEGIN
  INSERT INTO devices VALUES (NEW.device) ON CONFLICT DO NOTHING;
END;

COMMIT;
