-- 32 shapes, 30 rounds; can be run repeatedly.
SELECT format(s,g*31,g,CASE WHEN g%5=0 THEN (SELECT string_agg(md5((g*1000+k)::text),'') FROM generate_series(1,130) k) ELSE 'On its way '||g END)
FROM generate_series(1,30) g, unnest(string_to_array($q$SELECT id,name,door_code FROM customers WHERE email='c%1$s@example.org'
SELECT name,updated_at FROM customers WHERE id=2000+%1$s
SELECT id,status FROM parcels WHERE barcode='PX%1$s'
SELECT id,barcode,grams FROM parcels WHERE customer_id=%1$s ORDER BY id
SELECT count(*) FROM parcels WHERE courier_id=%1$s AND cancelled_at IS NULL
SELECT name,city FROM couriers c JOIN depots d ON d.id=c.depot_id WHERE c.id=%1$s
SELECT id,kind FROM scans WHERE parcel_id=%1$s ORDER BY id
SELECT last_scan(%1$s)
SELECT cents,issued_at FROM invoices WHERE id=%1$s
SELECT sum(cents) FROM invoices WHERE customer_id=%1$s
SELECT topic,channel FROM preferences WHERE customer_id=%1$s ORDER BY topic
SELECT cell FROM positions WHERE courier_id=%1$s
SELECT body FROM complaints WHERE parcel_id=%1$s ORDER BY id
SELECT city FROM depots WHERE id=%2$s
SELECT p.address,c.name FROM parcels p JOIN customers c ON c.id=p.customer_id WHERE p.id=%1$s
INSERT INTO customers(email,name) VALUES('n%1$s@example.org','New %2$s') ON CONFLICT(email) DO NOTHING
INSERT INTO parcels(customer_id,barcode,grams,address) VALUES(%1$s,'NW%1$s',%1$s,'%2$s Quay Road')
INSERT INTO scans(parcel_id,route_id,kind) VALUES(%1$s,%2$s,'van')
INSERT INTO invoices(customer_id,cents) VALUES(%1$s,%2$s99)
INSERT INTO preferences(customer_id,topic,channel) VALUES(%1$s,'arrival','sms') ON CONFLICT(customer_id,topic) DO UPDATE SET channel=excluded.channel
INSERT INTO complaints(parcel_id,body) VALUES(%1$s,'Dented %2$s')
INSERT INTO routes(label) VALUES('draft%2$s')
INSERT INTO outbox(recipient,body) VALUES(%1$s,%3$L)
UPDATE parcels SET status='delivered' WHERE id=%1$s
UPDATE customers SET name='Renamed %2$s' WHERE id=%1$s
UPDATE couriers SET phone='556-%2$s' WHERE id=%1$s
UPDATE positions SET cell=%2$s WHERE courier_id=%1$s
UPDATE invoices SET cents=cents+%2$s WHERE id=%1$s
DELETE FROM routes WHERE label='draft%2$s'
DELETE FROM outbox WHERE recipient=%1$s
DELETE FROM couriers WHERE id=(SELECT max(id) FROM couriers WHERE depot_id=%2$s)
DELETE FROM preferences WHERE customer_id=2000+%1$s$q$,E'\n')) WITH ORDINALITY t(s,n) ORDER BY g,n \gexec
