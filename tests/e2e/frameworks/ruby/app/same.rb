# frozen_string_literal: true

# Must print the same in a task as on your Ruby.
require 'English'
require 'json'
require 'monitor'
require 'net/http'
require 'socket'
require 'tempfile'
require 'timeout'
require 'yaml'

def show(name)
  puts "#{name}: #{yield.inspect}"
rescue StandardError, SystemStackError => e
  puts "#{name}: #{e.class}"
end

def pair
  TCPServer.open('127.0.0.1', 0) { |server| [TCPSocket.new('127.0.0.1', server.addr[1]), server.accept] }
end

def down(depth) = depth.zero? ? 0 : down(depth - 1) + 1
def nested(depth, &block) = depth.zero? ? block.call : [1].map { catch(:x) { nested(depth - 1, &block) } }.first

at_exit { puts "last, with #{$ERROR_INFO.status}" }
at_exit { puts 'first' }
Thread.report_on_exception = false

show(:program) { [$PROGRAM_NAME == __FILE__, ARGV, DATA.read, 'é'.encoding, Gem::Version.new('1.10') > Gem::Version.new('1.9')] }
show(:data) { JSON.parse(JSON.generate(YAML.safe_load('a: [1, é]'))).to_a }
show(:digest) { OpenSSL::HMAC.hexdigest('SHA256', 'key', 'text') }
show(:file) { Tempfile.open { |file| file.write('abc').then { file.tap(&:rewind).read } } }
show(:modes) do
  Dir.mktmpdir do |folder|
    File.umask(0o022)
    File.write("#{folder}/key", '', perm: 0o600, encoding: 'ISO-8859-1')
    File.chmod(0o1777, folder)
    File.open("#{folder}/open", 'w', 0o640) { _1.chmod(_1.stat.mode | 0o100) }
    FileUtils.cp("#{folder}/key", "#{folder}/copy")
    FileUtils.cp("#{folder}/open", "#{folder}/kept", preserve: true)
    FileUtils.mkdir_p("#{folder}/folder", mode: 0o750)
    File.umask(0o027)
    File.write("#{folder}/masked", '')
    [folder, *Dir["#{folder}/*"]].map { File.stat(_1).mode.to_s(8) }
  end
end
show(:folder) { Dir.chdir('/tmp') { Dir.chdir('..') { Dir.pwd } } }
show(:locks) do
  Tempfile.create do |first|
    File.open(first.path) do |second|
      attempt = File::LOCK_EX | File::LOCK_NB
      [first.flock(File::LOCK_EX), second.flock(attempt), first.flock(File::LOCK_UN), second.flock(attempt)]
    end
  end
end
show(:recursion) { [down(3000), nested(15) { sleep(0.01) && GC.start }] }
show(:endless) { down(-1) }

show(:threads) { [0.2, 0.1].each_with_object([]).map { |time, all| Thread.new { all << sleep(time).then { time } } }.map(&:value) }
show(:matches) do
  threads = %w[a1 a2].map { |text| Thread.new { text.match(/\d/) && sleep(0.01) && $LAST_MATCH_INFO[0] } }
  threads.map(&:value)
end
show(:failure) { Thread.new { raise IOError }.join }
show(:join) { Thread.new { sleep }.then { [_1.join(0.01), _1.kill.join.alive?] } }
show(:raise) { Thread.new { sleep }.tap { sleep 0.01 }.tap { _1.raise(EOFError) }.value }
show(:locals) { (Thread.current[:a] = 1).then { [Thread.new { Thread.current[:a] }.value, Thread.current[:a]] } }
show(:enumerator) { Enumerator.new { |out| out << sleep(0.01).then { Thread.current == Thread.main } }.next }
show(:many) { Array.new(1000) { Thread.new { [1, 2].each.next }.value }.sum }
show(:errors) { 20_000.times.count { catch(:x) { Mutex.new.synchronize { throw :x, true } } } }
show(:timeout) { Timeout.timeout(0.01) { sleep } }
show(:in_time) { Timeout.timeout(5) { 1 } }
show(:mutex) do
  [Mutex.new, Monitor.new].map do |lock|
    count = 0
    Array.new(5) { Thread.new { lock.synchronize { count = count.tap { sleep 0.01 } + 1 } } }.each(&:join)
    count
  end
end
show(:queue) do
  queue = SizedQueue.new(1)
  Thread.new { 3.times { queue << _1 } && queue.close }
  Array.new(4) { queue.pop }
end
show(:condition) do
  lock = Mutex.new
  condition = ConditionVariable.new
  lock.synchronize { Thread.new { lock.synchronize { condition.signal } } && condition.wait(lock, 5) && lock.owned? }
end
show(:deferred) do
  steps = []
  thread = Thread.new { Thread.handle_interrupt(Object => :never) { steps << sleep(0.1).then { :done } } && sleep }
  sleep 0.01
  thread.kill.join && steps
end

show(:lines) do
  client, server = pair
  client.puts('a', 'bc')
  client.write('rest')
  client.close_write
  [server.gets, server.gets(chomp: true), server.read(2), server.read, server.read(1), server.eof?]
end
show(:large) do
  client, server = pair
  Thread.new { client.write('x' * 5_000_000) && client.close }
  server.read.size
end
show(:polling) do
  client, server = pair
  before = [server.read_nonblock(1, exception: false), server.wait_readable(0.01), IO.select([server], nil, nil, 0)]
  client << 'x'
  [before, IO.select([server, client]).first == [server], server.readpartial(9)]
end
show(:socket) do
  server = Socket.tcp_server_sockets('127.0.0.1', 0).first
  Socket.tcp(*server.local_address.ip_unpack, connect_timeout: 5) { _1.send('x', 0) }
  server.accept.first.recv(9)
end
show(:closed) { pair.first.tap(&:close).gets }
show(:refused) { TCPSocket.new('127.0.0.1', TCPServer.open('127.0.0.1', 0) { _1.addr[1] }) }
show(:pipe) { IO.pipe { |from, to| Thread.new { to.write('x') && to.close } && from.read } }
show(:http) do
  server = TCPServer.new('127.0.0.1', 0)
  Thread.new { server.accept.tap { _1.gets("\r\n\r\n") }.write("HTTP/1.1 201 OK\r\nContent-Length: 2\r\n\r\nok") }
  Net::HTTP.get_response(URI("http://127.0.0.1:#{server.addr[1]}")).then { [_1.code, _1.body] }
end
show(:slow_server) do
  server = TCPServer.new('127.0.0.1', 0)
  Net::HTTP.start('127.0.0.1', server.addr[1], read_timeout: 0.05) { _1.post('/', '', 'content-type' => 'a/b') }
end
show(:append) do
  path = "/tmp/append-#{rand(1 << 30)}"
  File.write(path, 'one')
  File.open(path, 'a+') { [_1.read, _1.tap(&:rewind).write('two'), _1.tap(&:rewind).read] }.tap { File.delete(path) }
end
show(:process) { `no-such-program` }
show(:pid) { $$ == Process.pid } # rubocop:disable Style/SpecialGlobalVars
show(:signal) { Queue.new.tap { |got| trap('USR1') { got << _1 } && Process.kill('USR1', Process.pid) }.pop }
exit 0
__END__
the end
