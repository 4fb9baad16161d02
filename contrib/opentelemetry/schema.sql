-- The Collector posts OTLP's JSON to the view otlp. Its trigger stores each log record as a row of otel.
CREATE TABLE otel(
  seq INTEGER PRIMARY KEY AUTOINCREMENT,
  at INTEGER NOT NULL, service TEXT, level TEXT, message TEXT, attributes TEXT
);
CREATE VIEW otlp(resourceLogs) AS SELECT NULL;
CREATE TRIGGER otlp_insert INSTEAD OF INSERT ON otlp BEGIN
  INSERT INTO otel(at, service, level, message, attributes)
  SELECT coalesce(l.value ->> 'timeUnixNano', l.value ->> 'observedTimeUnixNano') / 1000000000,
    (SELECT a.value ->> '$.value.stringValue' FROM json_each(r.value, '$.resource.attributes') a
     WHERE a.value ->> 'key' = 'service.name'),
    l.value ->> 'severityText', l.value ->> '$.body.stringValue', l.value -> 'attributes'
  FROM json_each(NEW.resourceLogs) r, json_each(r.value, '$.scopeLogs') s, json_each(s.value, '$.logRecords') l;
END;
