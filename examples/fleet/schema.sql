-- STRICT refuses a value of the wrong type, such as "nan" for a temperature.
CREATE TABLE readings(
  seq INTEGER PRIMARY KEY AUTOINCREMENT,
  at INTEGER NOT NULL DEFAULT (unixepoch()),  -- by the node's clock
  device TEXT NOT NULL,
  time INTEGER,                               -- by the device's clock, which may be wrong
  id ANY,                                     -- tells a repeat from an equal reading
  celsius REAL CHECK (abs(celsius) < 1e9),    -- a huge or infinite value would spoil every sum
  bad_clock INTEGER DEFAULT 0,
  -- The time for reports. Without STORED, a device's condition on time could not use the index.
  measured INTEGER AS (iif(time <= at AND NOT bad_clock, time, at)) STORED,
  CONSTRAINT time_is_not_in_the_future CHECK (bad_clock OR time <= at + 3600)
) STRICT;

-- For the job that deletes old rows.
CREATE INDEX readings_at ON readings(at);

-- For a device's queries, and for the next trigger.
CREATE INDEX readings_device ON readings(device, time, id);

-- A reading without an id is never a repeat: unlike IS, = does not match NULL.
CREATE TRIGGER drop_repeat BEFORE INSERT ON readings BEGIN
  SELECT RAISE(IGNORE) FROM readings WHERE device = NEW.device AND time IS NEW.time AND id = NEW.id;
END;

-- Devices have rights only on this view.
CREATE VIEW my_readings AS SELECT time, id, celsius FROM readings WHERE device = current_user();

-- Stores a reading under its sender's name, with whole seconds, and notes whether its time is credible.
CREATE TRIGGER add_reading INSTEAD OF INSERT ON my_readings BEGIN
  INSERT INTO readings(device, time, id, celsius, bad_clock)
    VALUES (current_user(), iif(typeof(NEW.time) = 'real', CAST(NEW.time AS INTEGER), NEW.time),
            NEW.id, NEW.celsius, NEW.time - unixepoch() NOT BETWEEN -30 * 86400 AND 3600);
END;
