CREATE TABLE readings(
  seq INTEGER PRIMARY KEY AUTOINCREMENT,
  at INTEGER NOT NULL DEFAULT (unixepoch()),  -- by the node's clock
  device TEXT NOT NULL,
  time INTEGER,                               -- by the device's clock, which may be wrong
  id,                                         -- optional: tells equal readings apart
  celsius REAL
);

-- For the job that deletes old rows.
CREATE INDEX readings_at ON readings(at);

-- For a device's queries, and for the trigger. It needs every column that the trigger compares.
CREATE INDEX readings_device ON readings(device, time, id, celsius);

-- Devices have rights only on this view.
CREATE VIEW my_readings AS SELECT time, id, celsius FROM readings WHERE device = current_user();

-- Stores a reading under its sender's name, unless it is an exact repeat. Unlike =, IS matches NULL.
CREATE TRIGGER add_reading INSTEAD OF INSERT ON my_readings BEGIN
  SELECT RAISE(IGNORE) FROM readings
    WHERE device = current_user() AND time IS NEW.time AND id IS NEW.id AND celsius IS NEW.celsius;
  INSERT INTO readings(device, time, id, celsius) VALUES (current_user(), NEW.time, NEW.id, NEW.celsius);
END;
