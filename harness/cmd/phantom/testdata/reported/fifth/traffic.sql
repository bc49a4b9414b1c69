SELECT format(q,i*29,i,(SELECT string_agg(md5(i||':'||k),'') FROM generate_series(1,CASE WHEN i%5=0 THEN 130 ELSE 2 END) k))
FROM generate_series(1,30) i,unnest(string_to_array($q$SELECT name,checkout_hour FROM hotels WHERE id=%2$s
SELECT id,name FROM guests WHERE email='g%s@example.test'
SELECT name,points FROM guests WHERE id=%s
INSERT INTO guests(email,name) VALUES(gen_random_uuid()||'@example.test','New %s')
UPDATE guests SET points=points+%2$s WHERE id=%1$s
SELECT cents FROM quotes WHERE id=%s
INSERT INTO quotes(cents) VALUES(%s)
DELETE FROM quotes WHERE id=%s
SELECT id,status FROM bookings WHERE code='B%s'
SELECT id,nights FROM bookings WHERE guest_id=%s ORDER BY id
SELECT b.note,g.name FROM bookings b JOIN guests g ON g.id=b.guest_id WHERE b.id=%s
INSERT INTO bookings(guest_id,hotel_id,code,nights) VALUES(%1$s,%2$s,'N%1$s',2)
UPDATE bookings SET status='done' WHERE id=%s
SELECT cents,memo FROM charges WHERE booking_id=%s ORDER BY id
INSERT INTO charges(booking_id,cents) VALUES(%s,%s)
UPDATE charges SET memo='checked' WHERE id=%s
SELECT folio(%s)
SELECT state FROM rooms WHERE id=%s
UPDATE rooms SET state='dirty' WHERE id=%s
SELECT body FROM reviews WHERE id=%s
INSERT INTO reviews(guest_id,body) VALUES(%s,'Good breakfast')
SELECT cents FROM rates WHERE room_id=%s
INSERT INTO rates(room_id,cents) VALUES(%s,80%s) ON CONFLICT(room_id) DO UPDATE SET cents=excluded.cents
INSERT INTO door_log(card,room_id) VALUES(%s,%s)
DELETE FROM door_log WHERE card=%s
INSERT INTO drafts(guest_id,body) VALUES(%s,%3$L)
SELECT body FROM drafts WHERE guest_id=%s ORDER BY id
DELETE FROM drafts WHERE guest_id=%s$q$,E'\n')) WITH ORDINALITY s(q,n) ORDER BY i,n \gexec
